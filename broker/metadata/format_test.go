package metadata

import (
	"encoding/hex"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/stream"
)

// What is on disk does not change by accident: the bytes of every command and
// row, as docs/internals/formats/metadata.md draws them. Every command begins with version,
// kind and the stamp 1234.
func TestCommandsAreWhatTheFormatSays(t *testing.T) {
	const (
		zeros  = "00000000000000000000000000000000"
		key    = "80000000000000000000000000000009"
		most   = "ffffffffffffffffffffffffffffffff"
		name   = "01" + "6e"
		limits = "010203040506070809"
		tags   = "01" + "0161" + "0162"
		target = name + "0163" + "03" // a resource
		flow   = "02" + "02" + "0173" + "01" + "03" + "0104" + "020506" + "070809" + tags
		set    = "01" + "8010" + "03" + "01" + "7f" + "016b" + tags + "027b7d" + "0104" + "020506" + "07" + "01" + "02" + "08" + "0109"
	)
	want := []string{
		"0102" + zeros[4:] + "03" + "04" + zeros + zeros[2:],
		"02" + name,
		"07" + zeros + zeros[2:] + "01",
		name + "18" + "03" + "01" + "02" + "ac02" + "05" + limits + set,
		name + "01" + "06",
		name + "03" + key + "0102" + "08" + limits,
		name + "03" + "04" + "02" + "09",
		name + "0c" + "0a" + limits,
		name + "30" + "01" + "00" + "0b",
		"05" + "06" + "02" + key + most + "01" + "00" + "02" + zeros + zeros + "01" + "03" + "01",
		"05" + "06" + "01" + "01" + "808080808080808040" + "0c",
		"05" + "06",
		"05" + "30",
		"05",
		"05",
		"05" + "02" + "01" + "02",
		"03" + "04" + "02" + "05",
		name + "02" + "017a" + "0170" + "0168" + "0167" + "0161" + "0163" + "06" + "07" + "08",
		name + "03",
		"02" + "01" + "0161" + "02" + "0162" + "0163",
		"03" + name,
		"",
		"02",
		zeros[2:] + "01" + "05",
		zeros[2:] + "01",
		zeros[2:] + "01" + "0161",
		"02" + "02" + "0162" + "0163",
		name + "01" + "03" + "04" + limits,
		name + "8010" + "04",
		name + "03" + "04",
		name + "01",
		name + "01" + "41" + "04",
		name + "01" + "016b" + "04" + limits + "05" + "020607",
		target + "027b7d",
		target + tags + "010178",
		name + "0163" + tags + "04" + limits,
		target + "04",
		"01",
		"014b" + "0173" + "0174" + "0131" + "01" + "01027b7d" + "01" + "02" + "016e",
		"014b" + "04" + "05",
		"05" + "02" + "020607",
		"05" + "06" + "01" + key + most + "01" + "00" + "02" + limits,
		"05" + "06",
		name + flow + "0a",
		name + "03" + "0104",
		name + "02" + "03",
		name + tags + "010178",
		name + "03" + "0104",
		name + "03" + "0104",
		"01" + "ac02" + "02" + "0161" + "0162",
		name + "03",
		target + "0170",
		"07" + "01" + "0102",
		"07" + "01" + "01" + "03020500" + "01040908" + "0104",
		"07" + "01" + "01" + "03020900" + "00" + "0104",
		"03" + name + "01",
		name + "03" + "0104",
		"0771756575652f71" + "0173" + "ac02" + "0161" + "0162" + limits,
		name + "0718" + "0103" + strings.Repeat("00", 32) + "02010200" + "09" + "01" + "0163" + "0500000000" + limits + strings.Repeat("00", 12),
		"07" + "02" + "0405" + "0000" + limits,
		name + "070518" + "0100" + strings.Repeat("00", 32) + "02010000" + "05" + "0130" + limits + strings.Repeat("00", 12),
		"07" + "01000139" + "0103" + strings.Repeat("00", 32) + "02000100" + "00" + "00" + limits,
		"07" + "0200" + name,
		"07" + "02" + "016d" + "0173",
		name + "05",
		"01",
		"05",
		name + "01",
		name + "01" + "05",
		"07" + name + limits,
		name,
		"0705",
		"0705",
		"07",
		"07" + "023130",
	}
	for i, c := range samples() {
		head := "01" + hex.EncodeToString([]byte{specOf(c).number}) + "d209"
		if got := hex.EncodeToString(Encode(c, 1234)); got != head+want[i] {
			t.Errorf("%T:\n     %s\nwant %s", c, got, head+want[i])
		}
	}
}

func TestRowsAreWhatTheFormatSays(t *testing.T) {
	zeros := strings.Repeat("00", 16)
	st := &Stream{
		Name: "n", Status: Updating, CreatedMs: 1, CreatedSec: 2, RetentionHours: 24, FloorMs: 3, NextShard: 4, ScaledMs: []int64{10},
		Op: &Operation{Kind: OpReshard, Step: StepClose, DueMs: 5, Target: 6, First: 7, Count: 8, Hours: 9},
	}
	idle := &Stream{Name: "n", Status: Active}
	sh := &Shard{
		Phase: Closed, Range: stream.HashRange{End: stream.MaxHashKey}, Group: 1, CreatedSec: 2, OpenedMs: 3, ClosedMs: 4, End: 5,
		Parent: -1, Adjacent: 6,
	}
	sys := system{
		timeMs: 300, nextStream: 2, cluster: [16]byte{15: 1}, groups: 2, founding: 1, ready: []bool{true, false},
		keys: stream.Keyring{Current: stream.TokenKey{ID: 2, Secret: [32]byte{31: 2}}, Previous: stream.TokenKey{ID: 1, Secret: [32]byte{31: 1}}},
	}
	for _, row := range []struct {
		what, want string
		got        []byte
	}{
		{"stream", "01" + "016e" + "03" + "0102" + "18" + "03" + "04" + "010a" + "01" + "0303" + "0506" + "0708" + "09", st.encode()},
		{"idle stream", "01" + "016e" + "02" + "0000" + "00" + "00" + "00" + "00" + "00", idle.encode()},
		{"shard", "01" + "03" + zeros + strings.Repeat("ff", 16) + "01" + "02" + "03" + "04" + "05" + "00" + "07", encodeShard(sh)},
		{
			"system", "01" + "ac02" + "02" + zeros[2:] + "01" + "02" + "01" + "0100" + "02" + zeros + zeros[2:] + "02" + "01" + zeros + zeros[2:] + "01",
			sys.encode(),
		},
		{"freeze", "01" + zeros[2:] + "01" + "ac02", freeze{[16]byte{15: 1}, 300}.encode()},
		{"consumer with a filter", "01" + "0000000000" + "1401" + "0170", encodeConsumer(&Consumer{Filter: "p"})},
		{"consumer", "01" + "02" + "03" + "04" + "01" + "0161" + "0162" + "027b7d", encodeConsumer(&Consumer{
			Name: "c", CreatedSec: 2, ReadyMs: 3, GoneMs: 4, Tags: []Tag{{"a", "b"}}, Policy: "{}",
		})},
		{"commitment", "01" + "02" + "ac02", Commitment{StartedMs: 2, EndsMs: 300}.encode()},
		{"tombstone", "01" + "ac02", encodeTombstone(300)},
		{"cluster", "01" + "03" + "05" + "02" + "01" + "01" + "ac02", (&Topology{
			Replication: 3, Expect: 5, PerNode: 2, Formed: true, Version: 1, ReplaceAfterMs: 300,
		}).encode()},
		{"node", "01" + "016e" + "02" + "017a" + "0170" + "0168" + "0167" + "0161" + "0163" + "ac02" + "01" + "ac02", Node{
			ID: "n", State: NodeDraining, Zone: "z", Peer: "p", HTTP: "h", GRPC: "g", Admin: "a", CertName: "c", JoinedMs: 300, Supports: 1, Start: 300,
		}.encode()},
	} {
		if got := hex.EncodeToString(row.got); got != row.want {
			t.Errorf("%s:\n     %s\nwant %s", row.what, got, row.want)
		}
	}
}

// A row that says what this program does not know is damage, not a default.
func TestRowsWithUnknownValuesAreRefused(t *testing.T) {
	stream1 := func(change func(*Stream)) []byte {
		s := &Stream{Name: "n", Status: Active, Op: &Operation{Kind: OpCreate, Step: StepOpen}}
		change(s)
		return s.encode()
	}
	for what, b := range map[string][]byte{
		"status 0":     stream1(func(s *Stream) { s.Status = 0 }),
		"status 5":     stream1(func(s *Stream) { s.Status = 5 }),
		"operation 0":  stream1(func(s *Stream) { s.Op.Kind = 0 }),
		"operation 12": stream1(func(s *Stream) { s.Op.Kind = 12 }),
		"step 0":       stream1(func(s *Stream) { s.Op.Step = 0 }),
		"step 6":       stream1(func(s *Stream) { s.Op.Step = 6 }),
	} {
		if _, err := decodeStream(1, b); err == nil {
			t.Errorf("a stream with %s is taken", what)
		}
	}
	for _, p := range []Phase{0, 4} {
		if _, err := decodeShard(stream.ShardID{}, encodeShard(&Shard{Phase: p})); err == nil {
			t.Errorf("a shard with phase %d is taken", p)
		}
	}
	if _, err := decodeStream(1, stream1(func(*Stream) {})); err != nil {
		t.Error(err)
	}
}
