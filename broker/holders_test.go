package broker_test

import (
	"reflect"
	"testing"

	"github.com/runnel-io/runnel/broker/internal/holders"
	"github.com/runnel-io/runnel/stream"
)

func TestRowBytes(t *testing.T) {
	for want, row := range map[string]holders.Row{
		"\x01\x00":             {Runs: []stream.Position{}}, // as the releases write it
		"\x01\x02\x01\xac\x02": {Runs: []stream.Position{1, 300}},
		"\x02\x00\xac\x02":     {Runs: []stream.Position{}, SavedBytes: 300},
	} {
		if got := row.Encode(); string(got) != want {
			t.Errorf("%+v is encoded as %x, want %x", row, got, want)
		}
		if got, err := holders.Decode([]byte(want)); err != nil || !reflect.DeepEqual(got, row) {
			t.Errorf("%x is decoded as %+v, %v", want, got, err)
		}
		for _, bad := range []string{"", want[:len(want)-1], want + "\x00", "\x03" + want[1:]} {
			if _, err := holders.Decode([]byte(bad)); err == nil {
				t.Errorf("%x was accepted", bad)
			}
		}
	}
}
