package store

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/testbroker"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/stream"
)

type fixture struct {
	*Store
	*testbroker.Node
	t     *testing.T
	clock time.Time
}

func withStore(t *testing.T, test func(*testing.T, *fixture)) {
	synctest.Test(t, func(t *testing.T) {
		s := &fixture{Node: testbroker.Start(t), t: t, clock: time.UnixMilli(1000)}
		s.Store = New(&service.Env{Broker: s.Broker, KV: s.KV, Now: func() time.Time { return s.clock }})
		test(t, s)
	})
}

func (s *fixture) upload(zip []byte) Code {
	c, err := NewCode(bytes.NewReader(zip))
	s.Must(err)
	s.Must(s.Upload(s.t.Context(), c, bytes.NewReader(zip)))
	return c
}

func (s *fixture) set(name string, f *Function) error {
	ref := Ref{Realm: testbroker.Home, Name: name}
	if f != nil {
		f.Ref = ref
	}
	_, err := s.Update(s.t.Context(), ref, func(*Function) (*Function, error) { return f, nil })
	return err
}

func (s *fixture) expectItems(want ...string) {
	s.t.Helper()
	page, err := s.KV.Scan(s.t.Context(), "functions", kv.Query{})
	s.Must(err)
	var got []string
	for _, item := range page.Items {
		got = append(got, fmt.Sprintf("%s %.500s", item.Key, item.Value))
	}
	if strings.Join(got, "\n") != strings.Join(want, "\n") {
		s.t.Errorf("stored items:\n%q\nwant:\n%q", got, want)
	}
}

const noUsage = "usage/000000000000 \x01" + `{"Functions":0,"CodeBytes":0}`

func TestStoredFormat(t *testing.T) {
	withStore(t, func(t *testing.T, s *fixture) {
		c, code := Code{ID: "C", Bytes: 3, SHA256: []byte{1}}, `"Code":{"ID":"C","Bytes":3,"SHA256":"AQ=="}`
		s.Must(s.Upload(t.Context(), c, strings.NewReader("zip")))
		s.expectItems("code/C/0000 zip", "upload/C \x01{"+code+`,"StartedMs":1000}`)
		s.Must(s.set("f", &Function{
			ID: "I", RevisionID: "R", ModifiedMs: 1, Runtime: "provided", Handler: "h", Role: "r", Description: "d", Architecture: "arm64", TimeoutSeconds: 3,
			MemoryMiB: 128, ScratchMiB: 512, Code: c, Tags: map[string]string{"k": "v"}, Concurrency: new(0), Environment: map[string]string{"A": "secret"},
		}))
		s.expectItems("code/C/0000 zip",
			"function/000000000000/us-east-1/f \x01"+`{"Account":"000000000000","Region":"us-east-1","Name":"f","ID":"I","RevisionID":"R","ModifiedMs":1,`+
				`"Runtime":"provided","Handler":"h","Role":"r","Description":"d","Architecture":"arm64","TimeoutSeconds":3,"MemoryMiB":128,"ScratchMiB":512,`+
				code+`,"Tags":{"k":"v"},"Concurrency":0,"Variables":["A"]}`,
			"usage/000000000000 \x01"+`{"Functions":1,"CodeBytes":3}`,
			"\xffsecret/environment/000000000000/us-east-1/f \x01"+`{"A":"secret"}`)
		s.Must(s.set("f", nil))
		s.expectItems(noUsage)
	})
}

func TestCodeIsReadWholeOrNotAtAll(t *testing.T) {
	withStore(t, func(t *testing.T, s *fixture) {
		var codes []Code
		for _, size := range []int{chunkBytes, chunkBytes + 1} {
			zip := make([]byte, size)
			_, _ = rand.NewChaCha8([32]byte{}).Read(zip)
			c := s.upload(zip)
			s.Must(s.set("f", &Function{Code: c}))
			s.Must(s.Discard(t.Context(), c)) // as after an unknown outcome
			var got bytes.Buffer
			if err := s.CopyCode(t.Context(), &got, c); err != nil || !bytes.Equal(got.Bytes(), zip) {
				t.Errorf("read %d of %d bytes: %v", got.Len(), size, err)
			}
			codes = append(codes, c)
		}
		if err := s.CopyCode(t.Context(), io.Discard, codes[0]); !errors.Is(err, ErrCodeReplaced) {
			t.Errorf("replaced code: %v", err)
		}
		codes[1].SHA256[0]++
		if err := s.CopyCode(t.Context(), io.Discard, codes[1]); stream.CodeOf(err) != stream.CodeCorrupt {
			t.Errorf("wrong checksum: %v", err)
		}
	})
}

func TestAbandonedUploadIsDeleted(t *testing.T) {
	withStore(t, func(t *testing.T, s *fixture) {
		abandoned := s.upload([]byte("a"))
		s.clock = s.clock.Add(uploadLife)
		recent := s.upload([]byte("b"))
		s.clock = s.clock.Add(time.Second)
		s.Must(s.Discard(t.Context(), s.upload([]byte("c"))))
		if err := s.set("f", &Function{Code: abandoned}); err != errUploadEnded {
			t.Errorf("adopting deleted code: %v", err)
		}
		s.Must(errors.Join(s.set("f", &Function{Code: recent}), s.set("f", nil)))
		s.expectItems(noUsage)
	})
}

func TestConcurrentUploadsKeepToTheLimits(t *testing.T) {
	for _, limit := range []usage{{3, 100, 0}, {100, 10, 0}} {
		withStore(t, func(t *testing.T, s *fixture) {
			s.limit = limit
			var writers sync.WaitGroup
			for i := range 12 {
				writers.Go(func() {
					c := s.upload([]byte("zip"))
					if err := s.set(fmt.Sprint(i/2), &Function{Code: c}); err != nil && stream.CodeOf(err) != stream.CodeLimitExceeded {
						t.Error(err)
					}
					s.Must(s.Discard(t.Context(), c))
				})
			}
			writers.Wait()
			all, _, err := s.List(t.Context(), testbroker.Home, "", 0)
			if len(all) != 3 {
				t.Errorf("%d functions within %v, want 3: %v", len(all), limit, err)
			}
			for _, f := range all {
				s.Must(errors.Join(s.CopyCode(t.Context(), io.Discard, f.Code), s.set(f.Name, nil)))
			}
			s.expectItems(noUsage)
		})
	}
}

func FuzzParseRef(f *testing.F) {
	for _, text := range []string{"f", "f:$LATEST", "a/b", "f\n", "111122223333:function:f", "arn:aws-cn:lambda:cn-north-1:111122223333:function:f"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		ref, err := ParseRef(testbroker.Home, text)
		if err != nil {
			return
		}
		if again, err := ParseRef(stream.Realm{}, ref.ARN()); again != ref || strings.ContainsAny(ref.ARN(), "/.*\n") {
			t.Errorf("%q is %v, whose ARN is %v: %v", text, ref, again, err)
		}
	})
}
