package tierstate

import (
	"encoding/hex"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/internal/lib/varint"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

func sample(state State) Object {
	o := Object{
		State: state, Owner: [16]byte{0xaa}, Stream: 7, Segment: SegmentID{9, 300}, Attempt: 0xbb,
		Bytes: 1000, IndexBytes: 72, Sum: 5, First: 16, Last: 32, LastArrivalMs: 99,
	}
	o.Shards.add(4)
	o.Shards.add(13)
	return o
}

// The bytes are those of docs/internals/formats/tier-state.md.
func TestGoldenBytes(t *testing.T) {
	const object = "03 aa000000000000000000000000000000 07 09ac02 00000000000000bb 00 e807 48 05 10 20 63 04 020102"
	for want, got := range map[string][]byte{
		"01 " + object:           sample(Evicted).encode(),
		"06 0000 64 01" + object: Command{Op: Expire, NowMs: 100, Objects: []Object{sample(Evicted)}}.Append(nil),
		"04 09ac02 00 00":        Command{Op: Evict, Segment: SegmentID{9, 300}}.Append(nil),
		"01 01 02 03 04 05":      Totals{1, 2, 3, 4, 5}.encode(),

		"04 00000002 746965722f75 09 000000000000012c 0000000000000007":                                   sample(Stored).key(2),
		"04 00000002 746965722f65 0000000000000007 09 0000000000000020":                                   sample(Evicted).key(2),
		"04 00000002 746965722f67 0000000000000000 0000000000000007 09 000000000000012c 00000000000000bb": sample(Garbage).key(2),
	} {
		if hex.EncodeToString(got) != strings.ReplaceAll(want, " ", "") {
			t.Errorf("got %x, want %s", got, want)
		}
	}
	if got, want := sample(Evicted).Name(2), "aa000000000000000000000000000000/2/7/9-0000000300-00000000000000bb"; got != want {
		t.Errorf("got name %s, want %s", got, want)
	}
	if got := len(Object{}.append(nil)); got != minObjectBytes {
		t.Errorf("the smallest object has %d bytes, want %d", got, minObjectBytes)
	}
}

func TestRehomeChangesOnlyTheOwner(t *testing.T) {
	want := sample(Evicted)
	k, v := want.key(2), want.encode()
	want.Owner = [16]byte{1}
	if got, err := Rehome(2, k, v, want.Owner); err != nil || string(got) != string(want.encode()) {
		t.Errorf("got %x, %v", got, err)
	}
	for _, name := range []string{totalsRow, "shardlog"} {
		if got, err := Rehome(2, key.GroupState(2, name), []byte("v"), want.Owner); err != nil || string(got) != "v" {
			t.Errorf("row %s became %q, %v", name, got, err)
		}
	}
	for n := range v {
		if _, err := Rehome(2, k, v[:n], want.Owner); err == nil {
			t.Errorf("a row cut to %d bytes was accepted", n)
		}
	}
	if _, err := Rehome(2, sample(Stored).key(2), v, want.Owner); err == nil {
		t.Error("a row under the wrong key was accepted")
	}
}

func TestShardFilterStaysSmall(t *testing.T) {
	var f ShardFilter
	shards := []uint32{5, 6, 40_000, 1<<32 - 2}
	for _, s := range shards {
		f.add(s)
	}
	for _, s := range shards {
		if !f.MayHave(s) {
			t.Errorf("shard %d is missing", s)
		}
	}
	if f.MayHave(4) || f.MayHave(7) || len(f.bits) > filterBits/8 {
		t.Errorf("the filter has absent shards, or is too large with %d bytes", len(f.bits))
	}
}

func FuzzCommand(f *testing.F) {
	f.Add(Command{Op: Commit, Objects: []Object{sample(Uploading), {State: Garbage}}}.Append(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		r := varint.NewReader(b)
		c := ReadCommand(&r)
		if r.Failed() {
			return
		}
		r = varint.NewReader(c.Append(nil))
		if again := ReadCommand(&r); r.Failed() || r.Len() > 0 || !reflect.DeepEqual(again, c) {
			t.Errorf("%+v became %+v", c, again)
		}
	})
}

// history stores n evicted objects of stream 7, with 1,000 shards each. Object i, counted from 1, has
// positions 100i to 100i+49 and arrived at 10i.
func history(t testing.TB, n int) *storage.Store {
	s, err := storage.Open(storage.Config{Dir: "data", FS: storage.NewCrashableMem()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	o := Object{State: Evicted, Stream: 7, Bytes: 1000}
	for shard := range uint32(1000) {
		o.Shards.add(shard)
	}
	for i := 1; i <= n; {
		b := s.NewBatch()
		for end := min(n, i+10_000); i <= end; i++ {
			o.Segment, o.First, o.Last, o.LastArrivalMs = SegmentID{9, uint64(i)}, stream.Position(100*i), stream.Position(100*i+49), int64(10*i)
			b.Set(o.key(1), o.encode())
		}
		if err := b.Commit(false); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

func TestFind(t *testing.T) {
	s, id := history(t, 500), stream.ShardID{Stream: 7, Index: 3}
	for q, want := range map[Range]uint64{
		{id, 1, 1 << 60, 0}:       1,
		{id, 249, 1 << 60, 0}:     2,
		{id, 250, 1 << 60, 0}:     3,
		{id, 250, 299, 0}:         0,
		{id, 50_050, 1 << 60, 0}:  0,
		{id, 1, 1 << 60, 3330}:    333,
		{id, 1, 33_400, 3331}:     334,
		{id, 1, 1 << 60, 5001}:    0,
		{id, 40_000, 1 << 60, 50}: 400,

		{stream.ShardID{Stream: 7, Index: 1000}, 1, 1 << 60, 0}: 0,
		{stream.ShardID{Stream: 6, Index: 3}, 1, 1 << 60, 0}:    0,
	} {
		found, err := Find(s, 1, q)
		if err != nil || len(found) != int(min(want, 1)) || want > 0 && found[0].Segment.Segment != want {
			t.Errorf("Find(%+v) = %+v, %v; want object %d", q, found, err, want)
		}
	}
}

// BenchmarkHistory compares a day and a year of full segments at 10 MB/s into one group.
func BenchmarkHistory(b *testing.B) {
	for _, days := range []int{1, 365} {
		n := days * 3200
		s, id, last := history(b, n), stream.ShardID{Stream: 7, Index: 3}, stream.Position(100*n)
		run := func(name string, want int, query func(i int) ([]Object, error)) {
			b.Run(fmt.Sprintf("%s/days=%d", name, days), func(b *testing.B) {
				for i := 0; b.Loop(); i++ {
					if found, err := query(i * 7919 % n); err != nil || len(found) != want {
						b.Fatalf("found %d objects, %v", len(found), err)
					}
				}
			})
		}
		run("position", 1, func(i int) ([]Object, error) { return Find(s, 1, Range{id, stream.Position(100 * i), last, 0}) })
		run("time", 1, func(i int) ([]Object, error) { return Find(s, 1, Range{id, 1, last, int64(10 * i)}) })
		run("expiry", 0, func(int) ([]Object, error) { return Expired(s, 1, Horizons{7: 0}) })
	}
}
