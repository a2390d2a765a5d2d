package standby

import (
	"reflect"
	"testing"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/checkpoint"
)

func TestStateKeepsItsFormat(t *testing.T) {
	const encoded = "\x40" + `{"progress":{"cursor":{},"timeMs":70000},"needs":{"in":{"0":9}}}` + "\x01\x01s" + "\x02\x01l\x00" + "\x031.1\x01\x01q"
	want := state{&checkpoint.Image{
		Progress: checkpoint.Progress{TimeMs: 70000}, Setup: [][]byte{[]byte("s")}, Log: [][]byte{[]byte("l"), nil}, Queued: map[string][][]byte{"1.1": {[]byte("q")}},
	}, ends{"in": {0: 9}}}
	if got := string(want.encode()); got != encoded {
		t.Errorf("encoded %q", got)
	}
	if got, err := decodeState([]byte(encoded)); !reflect.DeepEqual(got, want) {
		t.Errorf("decoded %+v, %v", got, err)
	}
	for _, bad := range []string{"", encoded[:len(encoded)-1], encoded + "\x00", "\x01{\x00\x00", "\x02{}\xff\xff\xff\x7f"} {
		if _, err := decodeState([]byte(bad)); err == nil {
			t.Errorf("%q was accepted", bad)
		}
	}
}
