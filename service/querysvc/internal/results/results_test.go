package results

import (
	"bytes"
	"io"
	"os"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func FuzzRows(f *testing.F) {
	for _, seed := range []string{"", `"`, "\"a\"\"\",\n,\"\r\n\"\n", "\"a\"b,\n", ",,\n", "a,b\n"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		got, err := NewReader(bytes.NewReader(AppendRow(nil, []*string{&text, nil, &text})), 3).Next()
		if err != nil || !reflect.DeepEqual(got, [][]byte{[]byte(text), nil, []byte(text)}) {
			t.Fatalf("%q came back as %q, %v", text, got, err)
		}
		// As a file, the text is accepted only if it is exactly what AppendRow writes.
		r := NewReader(strings.NewReader(text), 2)
		if got, err = r.Next(); err != nil {
			return
		}
		values := make([]*string, len(got))
		for i, value := range got {
			if value != nil {
				values[i] = new(string(value))
			}
		}
		if string(AppendRow(nil, values)) != text[:r.Offset()] {
			t.Fatalf("%q was read as %q", text, got)
		}
	})
}

func TestReaderLimits(t *testing.T) {
	for size, want := range map[int]error{MaxRowBytes - 3: nil, MaxRowBytes - 2: errMalformed} {
		if _, err := NewReader(bytes.NewReader(AppendRow(nil, []*string{new(strings.Repeat("x", size))})), 1).Next(); err != want {
			t.Errorf("a value of %d bytes: got %v, want %v", size, err, want)
		}
	}
	for size, want := range map[int64]error{2: errMalformed, 3: nil, 4: errMalformed} {
		if _, err := io.ReadAll(Exactly(io.NopCloser(strings.NewReader("abc")), size)); err != want {
			t.Errorf("expecting %d of 3 bytes: got %v, want %v", size, err, want)
		}
	}
}

func TestSpool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const each = fileOverhead + 3
		dir, spare := t.TempDir(), int64(1<<30)
		var s *Spool
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		open := func() (err error) {
			s, err = OpenSpool(dir, 2*each, func() int64 { return spare })
			return err
		}
		write := func(name string) *File {
			f, err := s.Create(name)
			must(err)
			t.Cleanup(f.Close)
			_, err = f.Write([]byte("abc"))
			must(err)
			return f
		}
		want := func(names ...string) {
			t.Helper()
			entries, err := os.ReadDir(dir)
			if must(err); len(entries) != len(names) || s.Used() != int64(len(names))*each {
				t.Fatalf("the spool has %v in %d bytes, want %v", entries, s.Used(), names)
			}
			for _, name := range names {
				if got, err := s.Read(name, 1, 2); string(got) != "bc" {
					t.Fatalf("%s has %q, %v", name, got, err)
				}
			}
		}

		must(open())
		write("failed").Close()
		for _, name := range []string{"a", "b", "c"} {
			time.Sleep(time.Hour)
			must(write(name).Keep())
		}
		want("b", "c")
		time.Sleep(Retention - time.Minute)
		s.Expire()
		want("c")
		if _, err := s.Read("b", 0, 1); err != ErrGone {
			t.Errorf("an expired result: %v", err)
		}

		write("interrupted")
		must(open())
		want("c")
		spare = 0
		if _, err := s.Create("d"); err != errNoSpace {
			t.Errorf("on a full disk: %v", err)
		}
		want()
	})
}
