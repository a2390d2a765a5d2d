package borrow

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"maps"
	"reflect"
	"testing"

	"github.com/runnel-io/runnel/internal/lib/frames"
	"github.com/runnel-io/runnel/stream"
)

func TestArenaLendsDistinctMemoryAndOverwritesIt(t *testing.T) {
	var a Arena
	var lent [][]byte
	total := 0
	for i := range 200 {
		b := a.Bytes(1 + i*i*7%50_000)
		copy(b, bytes.Repeat([]byte{byte(i)}, len(b)))
		lent, total = append(lent, b), total+len(b)
	}
	if a.Held() < total || a.Held() > 2*total {
		t.Errorf("the arena holds %d bytes for %d", a.Held(), total)
	}
	for i, b := range lent {
		if cap(b) != len(b) || bytes.Count(b, []byte{byte(i)}) != len(b) {
			t.Fatalf("buffer %d overlaps another", i)
		}
	}
	a.Release()
	for i, b := range lent[1:] {
		if bytes.Count(b, []byte{byte(i + 1)}) == len(b) {
			t.Errorf("buffer %d was not overwritten", i+1)
		}
	}
}

var records = []stream.Record{{PartitionKey: "a", Data: bytes.Repeat([]byte("first "), 100)}, {PartitionKey: "b", Data: []byte{}}, {Data: []byte("last")}}

// compressed returns a block with valid checksums, whatever its body holds.
func compressed(t *testing.T, body []byte, count int) (stream.Block, error) {
	t.Helper()
	h := stream.BlockHeader{First: 7, Count: uint32(count), Bytes: uint64(len(body) - count*stream.BlockRecordOverhead)}
	return stream.ParseCompressedBlock(stream.AppendCompressedBlock(nil, h, frames.Append(nil, frames.Fast, body), stream.ShardID{}, nil))
}

func collect(r Records) map[stream.Position]stream.Record {
	all := map[stream.Position]stream.Record{}
	for c := r.Cursor(); len(all) < r.count; {
		key, data := c.Next()
		all[c.Position] = stream.Record{PartitionKey: key, Data: data}
	}
	return all
}

func TestOpenYieldsTheRecordsOfPlainAndCompressedBlocks(t *testing.T) {
	plain, err := stream.ParseBlock(stream.AppendBlock(nil, stream.BlockHeader{First: 7}, records))
	if err != nil {
		t.Fatal(err)
	}
	packed, err := compressed(t, stream.AppendBlockBody(nil, records), len(records))
	if err != nil {
		t.Fatal(err)
	}
	for _, b := range []stream.Block{plain, packed} {
		r, err := Open(make([]byte, BodySize(b)), b)
		if got, want := collect(r), maps.Collect(plain.All()); err != nil || len(got) != 3 || !reflect.DeepEqual(got, want) {
			t.Errorf("got %v, %v", got, err)
		}
	}
}

// The checksum of a compressed block covers only its stored form, so the checksums of its frames must hold too.
func TestOpenRejectsEveryChangeOfTheRecords(t *testing.T) {
	packed, err := compressed(t, stream.AppendBlockBody(nil, records), len(records))
	if err != nil {
		t.Fatal(err)
	}
	good, _ := Open(make([]byte, BodySize(packed)), packed)
	end := len(packed.Encoded()) - 4
	for at := stream.BlockOverhead - 4; at < end; at++ {
		encoded := bytes.Clone(packed.Encoded())
		encoded[at] ^= 1
		binary.LittleEndian.PutUint32(encoded[end:], crc32.Checksum(encoded[:end], crc32.MakeTable(crc32.Castagnoli)))
		b, err := stream.ParseCompressedBlock(encoded)
		if err != nil {
			t.Fatal(err)
		}
		if r, err := Open(make([]byte, BodySize(b)), b); stream.CodeOf(err) != stream.CodeCorrupt && !bytes.Equal(r.body, good.body) {
			t.Errorf("a change of byte %d gives %v", at, err)
		}
	}
}

func FuzzOpen(f *testing.F) {
	f.Add(stream.AppendBlockBody(nil, records), uint8(len(records)))
	f.Add(bytes.Repeat([]byte{0xff}, 40), uint8(2))
	f.Fuzz(func(t *testing.T, body []byte, count uint8) {
		b, err := compressed(t, body, int(count))
		if err != nil {
			return
		}
		var a Arena
		defer a.Release()
		want, wantErr := a.Expand(b)
		got, err := Open(a.Bytes(BodySize(b)), b)
		if (err == nil) != (wantErr == nil) || err == nil && fmt.Sprint(collect(got)) != fmt.Sprint(maps.Collect(want.All())) {
			t.Fatalf("Open returns %v, and Expand %v", err, wantErr)
		}
	})
}
