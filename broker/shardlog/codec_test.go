package shardlog

import (
	"bytes"
	"encoding/hex"
	"reflect"
	"testing"

	"github.com/runnel-io/runnel/broker/internal/runindex"
	"github.com/runnel-io/runnel/broker/internal/shardstate"
	"github.com/runnel-io/runnel/stream"
)

type sample struct {
	command Command
	want    string // as docs/internals/formats/shardlog.md draws it, for term 3 and stamp 300
}

func samples() []sample {
	a, b := stream.ShardID{Stream: 7, Index: 1}, stream.ShardID{Stream: 300, Index: 2}
	return []sample{
		{Append{}, "010103ac02"},
		{Prepare{Shards: []ShardSpec{{ID: a, CreatedSec: 5, ArrivalFloorMs: 6, RetentionHours: 24, Sealing: Sealing{Key: 2, Ended: true}}}}, "010203ac0201" + "0701050618" + "0201"},
		{OpenShards{Shards: []Opening{{ID: b, ArrivalFloorMs: 9}}}, "010303ac0201" + "ac020209"},
		{CloseShards{MetaIndex: 8, Shards: []stream.ShardID{a, b}}, "010403ac020802" + "0701" + "ac0202"},
		{SetRetention{Hours: 48, Shards: []stream.ShardID{a}}, "010503ac023001" + "0701"},
		{DeleteShards{Shards: []stream.ShardID{a}}, "010603ac0201" + "0701"},
		{Purge{Shard: a, Segments: 128}, "010703ac02" + "0701" + "8001"},
		{Trim{Segments: []SegmentID{{Class: 1, Segment: 200}}}, "010803ac0201" + "01c801"},
		{Configure{SegmentBytes: 16}, "010903ac0210"},
		{Raise{To: 1 << 40}, "010a03ac02" + "808080808020"},
		{SetSealing{Sealing: Sealing{Key: 300}, Shards: []stream.ShardID{a}}, "010b03ac02" + "ac0200" + "01" + "0701"},
	}
}

func TestLastFlagsAreWhatTheFormatSays(t *testing.T) {
	for _, s := range []sample{
		{Purge{Shard: stream.ShardID{Stream: 7, Index: 1}, Segments: 128, Whole: true}, "010703ac02" + "0701" + "8001" + "01"},
		{Trim{Segments: []SegmentID{{Class: 1, Segment: 200}}, Crowded: true}, "010803ac0201" + "01c801" + "01"},
	} {
		b := Encode(nil, Stamp{Term: 3, Ms: 300}, s.command)
		if _, c, err := Decode(b); hex.EncodeToString(b) != s.want || !reflect.DeepEqual(c, s.command) {
			t.Errorf("%+v is %x and becomes %+v, %v", s.command, b, c, err)
		}
	}
}

func TestCommandsAreWhatTheFormatSays(t *testing.T) {
	at := Stamp{Term: 3, Ms: 300}
	for n, s := range samples() {
		if s.command.kind() != kind(n+1) {
			t.Fatalf("kind %d is not tested", n+1)
		}
		b := Encode(nil, at, s.command)
		if hex.EncodeToString(b) != s.want {
			t.Errorf("%T: %x, want %s", s.command, b, s.want)
		}
		got, c, err := Decode(b)
		if err != nil || got != at || !reflect.DeepEqual(c, s.command) {
			t.Errorf("%T becomes %+v at %+v, %v", s.command, c, got, err)
		}
		for n := range b {
			if _, _, err := Decode(b[:n]); err == nil {
				t.Errorf("%T cut to %d bytes is taken", s.command, n)
			}
		}
		if _, _, err := Decode(append(bytes.Clone(b), 0)); err == nil {
			t.Errorf("%T with a byte too many is taken", s.command)
		}
	}
	for _, b := range [][]byte{{2, 1, 3, 3}, {1, 12, 3, 3}, {1, 0, 3, 3}, {1, 11, 3, 3, 1, 2, 0}} {
		if _, _, err := Decode(b); err == nil {
			t.Errorf("%x is taken", b)
		}
	}
}

func sampleRows() map[string][]byte {
	sh := shardstate.Row{ShardState: ShardState{ShardLife: ShardLife{
		ShardSpec: ShardSpec{ID: stream.ShardID{Stream: 7, Index: 1}, CreatedSec: 5, ArrivalFloorMs: 6, RetentionHours: 24, Sealing: Sealing{Key: 12}},
		Phase:     Closed, FloorMs: 1, OpenedMs: 2, ClosedMs: 3, MetaIndex: 4, FirstPosition: 5, EndPosition: 7,
	}, ShardTally: ShardTally{LastPosition: 6, LastArrivalMs: 8, Records: 9, Bytes: 10}}, Last: SegmentID{Class: 2, Segment: 11}}
	group := groupState{next: 1, timeMs: 2, segmentBytes: 3, hash: 0x0102030405060708, entries: 4, current: [classes]uint64{5, 6, 7}, livedMs: 8}
	waiting := group
	waiting.current[ClassRead] = 9
	drains := sh
	drains.Sealing.Ended, drains.UntilRead = true, true
	moved := sh
	moved.Phase, moved.Move = Moved, &shardstate.Move{History: sampleHistory(), OtherRecords: 1, OtherBytes: 2, AdoptedAt: 3, ForgottenMs: -1}
	seg := SegmentInfo{FirstPosition: 1, LastPosition: 2, FirstArrivalMs: 3, LastArrivalMs: 4, Bytes: 5, Blocks: 6}
	return map[string][]byte{
		"group": group.encode(), "shard": sh.Encode(), "segment": runindex.EncodeSegment(seg),
		"group that waits for readers": waiting.encode(), "shard that waits for readers": drains.Encode(),
		"moved shard":   moved.Encode(),
		"shard-segment": run{Segment: SegmentID{Class: 2, Segment: 11}, FirstArrivalMs: 12, Before: 300}.Encode(),
		"indexed run":   run{First: 1, Segment: SegmentID{Class: 7, Segment: 1}, Packs: []inPack{{At: 1, End: 2, Records: 2, Size: 50}, {At: 9, End: 3, Records: 3, Offset: 60, Size: 44}}}.Encode(),
		"segment-shard": encodeRuns([]stream.Position{1, 300}),
		"moves":         encodeMoves(nil, 300, 2, []*shard{{ShardLife: sh.ShardLife, last: sh.Last, ShardTally: sh.ShardTally}}),
	}
}

func TestRowsAreWhatTheFormatSays(t *testing.T) {
	for name, want := range map[string]string{
		"group":   "02" + "010203" + "0102030405060708" + "04" + "050607" + "08",
		"shard":   "01" + "03" + "0701050618" + "0c00" + "01020304" + "050607" + "08" + "090a" + "020b",
		"segment": "01" + "010203040506",

		"group that waits for readers": "03" + "010203" + "0102030405060708" + "04" + "050607" + "08" + "09",
		"shard that waits for readers": "01" + "03" + "0701050618" + "0c03" + "01020304" + "050607" + "08" + "090a" + "020b",

		"moved shard":   "02" + "05" + "0701050618" + "0c00" + "01020304" + "050607" + "08" + "090a" + "020b" + sampleHistoryHex + "010203" + "ffffffffffffffffff01",
		"shard-segment": "01" + "020b0c" + "ac02",
		"segment-shard": "01" + "02" + "01ac02",
		"moves":         "01" + "ac02" + "02" + "01" + "0701" + "06090a" + "020b",
	} {
		if got := hex.EncodeToString(sampleRows()[name]); got != want {
			t.Errorf("%s: %s, want %s", name, got, want)
		}
	}
}

// TestGroupRowsOfVersion1 reads what was written before there were moves.
func TestGroupRowsOfVersion1(t *testing.T) {
	b := sampleRows()["group"]
	want, err := decodeGroup(b)
	if err != nil {
		t.Fatal(err)
	}
	b[0] = 1
	if got, err := decodeGroup(b); err != nil || got != want {
		t.Errorf("%+v, %v, want %+v", got, err, want)
	}
	b[0] = 3
	if _, err := decodeGroup(b); err == nil {
		t.Error("a later version is taken")
	}
}

func FuzzDecode(f *testing.F) {
	for _, s := range append(samples(), moveSamples()...) {
		f.Add(Encode(nil, Stamp{Term: 1, Ms: 2}, s.command))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		at, c, err := Decode(b)
		if err != nil {
			return
		}
		at2, again, err := Decode(Encode(nil, at, c))
		if err != nil || at2 != at || !reflect.DeepEqual(again, c) {
			t.Fatalf("%+v becomes %+v: %v", c, again, err)
		}
	})
}

func FuzzRows(f *testing.F) {
	for _, b := range sampleRows() {
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if g, err := decodeGroup(b); err == nil {
			if again, err := decodeGroup(g.encode()); err != nil || again != g {
				t.Fatalf("group: %+v, %v", again, err)
			}
		}
		if s, err := shardstate.DecodeRow(b); err == nil {
			if again, err := shardstate.DecodeRow(s.Encode()); err != nil || !reflect.DeepEqual(again, s) {
				t.Fatalf("shard: %+v, %v", again, err)
			}
		}
		if s, err := runindex.DecodeSegment(SegmentID{}, b); err == nil {
			if again, err := runindex.DecodeSegment(SegmentID{}, runindex.EncodeSegment(s)); err != nil || again != s {
				t.Fatalf("segment: %+v, %v", again, err)
			}
		}
		if x, err := runindex.DecodeRun(1, b); err == nil {
			if again, err := runindex.DecodeRun(1, x.Encode()); err != nil || !reflect.DeepEqual(again, x) {
				t.Fatalf("run: %+v, %v", again, err)
			}
		}
		if r, err := decodeRuns(b); err == nil {
			if again, err := decodeRuns(encodeRuns(r)); err != nil || !reflect.DeepEqual(again, r) {
				t.Fatalf("runs: %+v, %v", again, err)
			}
		}
	})
}
