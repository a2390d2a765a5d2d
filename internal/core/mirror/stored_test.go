package mirror

import (
	"reflect"
	"testing"

	"github.com/runnel-io/runnel/stream"
)

const sampleKey = "\x01\x07\x02\xe8\x07\x03\x0242k"

func TestStoredKeyIsWhatTheFormatSays(t *testing.T) {
	s := Stored{Record: stream.Record{PartitionKey: "k"}, Place: Place{Position: 7, ArrivedMs: 1000, Number: "42"}, RaisedMs: 3, Previous: 5}
	if key := string(s.AppendKey(nil)); key != sampleKey {
		t.Errorf("the key is %q", key)
	}
}

func FuzzParseStored(f *testing.F) {
	for n := range len(sampleKey) + 1 {
		f.Add(sampleKey[:n])
	}
	f.Fuzz(func(t *testing.T, key string) {
		s, err := ParseStored(stream.Record{PartitionKey: key})
		if err != nil {
			return
		}
		key = string(s.AppendKey(nil))
		if again, err := ParseStored(stream.Record{PartitionKey: key}); err != nil || !reflect.DeepEqual(again, s) || len(key)-len(s.PartitionKey) > MaxPrefixBytes {
			t.Errorf("%+v is read back as %+v, %v", s, again, err)
		}
	})
}
