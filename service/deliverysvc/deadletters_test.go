package deliverysvc

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"google.golang.org/protobuf/proto"

	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/destination/directory"
	"github.com/runnel-io/runnel/delivery/objectname"
	"github.com/runnel-io/runnel/delivery/setaside"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

func TestDeadLetterPages(t *testing.T) {
	check := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	store, err := directory.Open(dir)
	check(err)
	names, err := objectname.New(objectname.Config{Stream: "d", Version: 1})
	check(err)
	output := setaside.New(store, names)
	data, message := bytes.Repeat([]byte("x"), letterBytes+1), strings.Repeat("€", messageBytes)
	// The kinds name their reasons differently, and the second page ends where an object does.
	for i, kind := range []string{destination.KindConversion, destination.KindProcessing, destination.KindProcessing} {
		failed := make([]destination.Failure, []int{130, 70, 1}[i])
		for j := range failed {
			failed[j] = destination.Failure{Record: destination.ID{Sub: 1000*i + j}, Kind: kind, Code: "Bad", Message: message}
		}
		batch := &destination.Batch{Arrived: time.Unix(1e9+int64(i), 0), Records: func(yield func(destination.Record, error) bool) {
			for _, f := range failed {
				if !yield(destination.Record{ID: f.Record, Data: data}, nil) {
					return
				}
			}
		}}
		check(output.Put(t.Context(), batch, failed, setaside.Try{}))
	}
	read := func(from *runnelv1.DeadLetterPosition) *runnelv1.ReadDeadLettersResponse {
		page, err := readPage(t.Context(), output, "b", from, func(string) error { return nil })
		check(err)
		return page
	}

	first := read(nil)
	second := read(first.Next)
	third := read(second.Next)
	seen := map[string]bool{}
	for _, page := range []*runnelv1.ReadDeadLettersResponse{first, second, third} {
		for _, l := range page.Letters {
			reasonOK := l.Code == "Bad" && l.Message != "" && len(l.Message) <= messageBytes && utf8.ValidString(l.Message)
			if seen[l.Record] || !reasonOK || len(l.Data) != letterBytes || int(l.Size) != len(data) {
				t.Fatalf("repeated or wrong: %.500s", l)
			}
			seen[l.Record] = true
		}
	}
	if len(seen) != 201 || len(first.Letters) != lettersPerPage || third.Next != nil {
		t.Errorf("read %d letters, %d on the first page, and then %v", len(seen), len(first.Letters), third.Next)
	}

	// In the cluster, the lines of earlier pages are skipped without being decoded.
	skipped, err := readPage(t.Context(), output, "", first.Next, func(string) error { return nil })
	check(err)
	if skipped.Bucket = second.Bucket; !proto.Equal(skipped, second) {
		t.Errorf("the second page differs in the cluster: %.500s", skipped)
	}

	file := filepath.Join(dir, first.Next.Object)
	check(os.WriteFile(file, []byte("not JSON"), 0o600))
	if got := read(nil).Letters; len(got) != 72 || !got[0].Unreadable {
		t.Errorf("read %d letters with a corrupt object, want it reported and the other 71", len(got))
	}
	check(os.Remove(file))
	if got := read(first.Next).Letters; len(got) != 71 {
		t.Errorf("read %d letters from a position in a removed object, want 71", len(got))
	}
}
