package mapping

import (
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
	"github.com/runnel-io/runnel/service/internal/resource"
	"github.com/runnel-io/runnel/stream"
)

func TestStoredMapping(t *testing.T) {
	const golden = "\x01" + `{"uuid":"u","function":{"Account":"a","Region":"r","Name":"f"},"enabled":true,"batchSize":1,"windowSeconds":2,` +
		`"parallelization":3,"maxRetries":4,"maxAgeSeconds":60,"bisect":true,"reportFailures":true,"filters":["p"],"onFailure":"b",` +
		`"streamArn":"arn","start":"AT_TIMESTAMP","startMs":5,"tags":{"k":"v"},"stream":"s","streamId":6,` +
		`"owner":{"accessKeyId":"id","user":"ann","source":"127.0.0.1","secure":true},"version":7,"createdMs":8,"modifiedMs":9,"cluster":"c","deleted":true}`
	m, err := kvdoc.Decode[Mapping](kv.Item{Value: []byte(golden), Revision: 1})
	if got := kvdoc.Encode(m); err != nil || string(got) != golden {
		t.Errorf("got %s, %v", got, err)
	}
}

const goldenNote = "\x01\x02\x05\xac\x02\x03\x04\x07OK"

func TestStoredNote(t *testing.T) {
	n := Note{Lanes: []stream.Position{5, 300}, SinceMs: 3, GapMs: 4, ResultMs: 7, Result: ResultOK}
	if got := n.Encode(); string(got) != goldenNote || !reflect.DeepEqual(ParseNote(got), n) {
		t.Errorf("got %q", got)
	}
	n = Note{Lanes: slices.Repeat([]stream.Position{stream.MaxPosition}, maxLanes), ResultMs: math.MaxInt64, Result: strings.Repeat("x", 5000)}
	n.SinceMs, n.GapMs = math.MaxInt64, math.MaxInt64
	if size := len(n.Encode()); size > broker.MaxCheckpointNote {
		t.Errorf("the largest note has %d bytes", size)
	}
}

func FuzzParseNote(f *testing.F) {
	for _, seed := range []string{goldenNote, "", "\x01\xff\xff\xff\x7f", "\x02\x00\x00"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if n := ParseNote(b); len(n.Lanes) > maxLanes || !slices.Equal(ParseNote(n.Encode()).Lanes, n.Lanes) {
			t.Errorf("%q gives %+v", b, n)
		}
	})
}

func TestFullRegistryStillAllowsDeletion(t *testing.T) {
	old := &Mapping{UUID: "old", Stream: "s"}
	others := slices.Repeat([]*Mapping{{Stream: "other"}}, maxMappings-1)
	for _, s := range []*resource.Snapshot[Mapping]{{All: append(others, old)}, {All: []*Mapping{old}, Bytes: maxTotalBytes}} {
		if err := admit(s, &Mapping{UUID: "new"}); stream.CodeOf(err) != stream.CodeLimitExceeded {
			t.Errorf("one more mapping: got %v", err)
		}
		if err := admit(s, &Mapping{UUID: "old", Stream: "s", Deleted: true}); err != nil {
			t.Error(err)
		}
	}
}
