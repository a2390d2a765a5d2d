package standby

import (
	"reflect"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/service/internal/mirrored"
	"github.com/runnel-io/runnel/stream"
)

const goldenSnapshot = "\x01\x01a\x01r\x01\x01" + "\x01k\x01n\x01i\x01p\x01d\x01s\x01" + "\x01\x02\x03\x01\x04note"

func TestSnapshotFormat(t *testing.T) {
	want := &snapshot{stream.Realm{Account: "a", Region: "r"}, true, []mirrored.Resource{{
		Kind: "k", Name: "n", ID: "i", Problem: "p", Definition: []byte("d"), State: []byte("s"), Harmless: true,
		Checkpoints: []mirror.Checkpoint{{Shard: 2, Next: 3, Finished: true, Note: []byte("note")}},
	}}}
	if got, err := decodeSnapshot([]byte(goldenSnapshot)); !reflect.DeepEqual(got, want) || string(want.encode()) != goldenSnapshot {
		t.Errorf("decoded %+v, %v; encoded %q", got, err, want.encode())
	}
	bad := []string{goldenSnapshot + "x", "\x02" + goldenSnapshot[1:], strings.Replace(goldenSnapshot, "n", "\x1b", 1)}
	for size := range len(goldenSnapshot) { // taken for a short snapshot, these would delete standbys
		bad = append(bad, goldenSnapshot[:size])
	}
	for _, encoded := range bad {
		if _, err := decodeSnapshot([]byte(encoded)); stream.CodeOf(err) != stream.CodeInvalidArgument {
			t.Errorf("%q: got %v", encoded, err)
		}
	}
}

func FuzzSnapshot(f *testing.F) {
	f.Add([]byte(goldenSnapshot))
	f.Fuzz(func(t *testing.T, encoded []byte) {
		if s, err := decodeSnapshot(encoded); err == nil {
			if again, err := decodeSnapshot(s.encode()); !reflect.DeepEqual(again, s) {
				t.Errorf("%+v became %+v, %v", s, again, err)
			}
		}
	})
}
