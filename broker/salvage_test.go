package broker_test

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/runnel-io/runnel/broker/internal/replay"
	"github.com/runnel-io/runnel/broker/internal/salvage"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/internal/core/packdict"
	"github.com/runnel-io/runnel/internal/testkit/blockmix"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// samplePack returns a pack with a block for each of four shards, and the row that lists them.
func samplePack(rng *rand.Rand) (value []byte, row salvage.Row) {
	row.Key = key.BlockKey{Group: 1, Class: shardlog.Indexed(0), Segment: 1, Shard: key.Packs(7), First: 10}
	var packer stream.Packer
	for i := range uint32(4) {
		data := make([]byte, 1000) // the second half stays zero, like an unreadable sector
		for at := range 500 {
			data[at] = byte(rng.Uint32())
		}
		first := 10 + 2*stream.Position(i)
		block := stream.AppendBlock(nil, stream.BlockHeader{First: first, ArrivedMs: 5000}, []stream.Record{{Data: data}, {PartitionKey: "k"}})
		row.Blocks = append(row.Blocks, salvage.Block{
			Shard:    stream.ShardID{Stream: 7, Index: i},
			Location: replay.Location{Pack: 10, First: first, Last: first + 1, Offset: uint32(len(value)), Size: uint32(len(block))},
		})
		value = append(value, block...)
		packer.Add(i, block)
	}
	return packer.Finish(value), row
}

func TestMergeRestoresWhatSomeCopyHas(t *testing.T) {
	rng := testenv.Rand(t)
	for round := range 100 {
		value, row := samplePack(rng)
		copies := [][]byte{bytes.Clone(value), bytes.Clone(value), bytes.Clone(value)}[:2+round%2]
		for _, place := range rng.Perm(40)[:[]int{8, 40}[round%2]] {
			c := copies[rng.IntN(len(copies))][100*place:]
			if rng.IntN(4) == 0 && place%10 >= 2 && place%10 < 5 {
				clear(c[70:90])
			} else {
				c[rng.IntN(60)] ^= byte(1 + rng.IntN(255))
			}
		}
		if got := salvage.Merge(copies, func(v []byte) bool { return salvage.Intact(row.Key.Append(nil), v) }); !bytes.Equal(got, value) {
			t.Fatalf("round %d: merged %d bytes from %d copies", round, len(got), len(copies))
		}
	}
}

func TestEncodeKeepsEveryListedBlockInItsPlace(t *testing.T) {
	const intact, damaged, unlisted, fates = 0, 1, 2, 3
	value, whole := samplePack(testenv.Rand(t))
	for combination := range fates * fates * fates * fates {
		row, stored, lost := salvage.Row{Key: whole.Key}, bytes.Clone(value), map[uint32]bool{}
		for i, n := 0, combination; i < 4; i, n = i+1, n/fates {
			if b := whole.Blocks[i]; n%fates != unlisted {
				row.Blocks, lost[b.Shard.Index] = append(row.Blocks, b), n%fates == damaged
			}
			if n%fates != intact {
				stored[whole.Blocks[i].Offset+50]++
			}
		}
		row.TakeFrom([][]byte{stored})
		got, _ := row.Encode(4000)
		if !salvage.Intact(row.Key.Append(nil), got) || (len(got) == len(value)) != bytes.Equal(got, value) {
			t.Fatalf("combination %d: the row is invalid, or passes for the original", combination)
		}
		for _, b := range row.Blocks {
			block, err := stream.ParseStoredBlock(got[b.Offset:][:b.Size])
			if err != nil || block.Header().First != b.First || block.Last() != b.Last || block.Lost() != lost[b.Shard.Index] {
				t.Fatalf("combination %d, shard %d: %+v, %v", combination, b.Shard.Index, block.Header(), err)
			}
			if _, err := stream.ParseBlock(block.Encoded()); (err != nil) != block.Lost() {
				t.Fatalf("a client parses a block with Lost() = %v: %v", block.Lost(), err)
			}
		}
	}
}

// A peer's copy can hold any bytes.
func FuzzSalvage(f *testing.F) {
	value, _ := samplePack(rand.New(rand.NewPCG(1, 1)))
	f.Add(value, value[:100])
	value, _ = packWithDictionary()
	f.Add(value, value[:100])
	f.Fuzz(func(t *testing.T, a, b []byte) {
		_, plain := samplePack(rand.New(rand.NewPCG(1, 1)))
		_, dependent := packWithDictionary()
		dependent.Blocks = dependent.Blocks[1:]
		for _, row := range []salvage.Row{plain, dependent} {
			row.TakeFrom([][]byte{a, b})
			if got, _ := row.Encode(0); !salvage.Intact(row.Key.Append(nil), got) || len(row.Patch(a)) != len(a) {
				t.Fatal("the reconstructed row is invalid")
			}
		}
	})
}

const dictionaryBlocks, dependentBlocks = 2, 3

// packWithDictionary returns a pack whose later blocks depend on its first ones, and the row that lists them.
func packWithDictionary() (value []byte, row salvage.Row) {
	row.Key = key.BlockKey{Group: 1, Class: shardlog.Indexed(0), Segment: 1, Shard: key.Packs(7), First: 10}
	var packer stream.Packer
	var encoder packdict.Encoder
	for i := range uint32(dictionaryBlocks + dependentBlocks) {
		records := []stream.Record{{Data: blockmix.Event(fmt.Sprint(i), 400)}}
		h := stream.BlockHeader{First: 10 + stream.Position(i), ArrivedMs: 5000, Count: 1, Bytes: 400}
		if i == dictionaryBlocks {
			encoder.Reset(bytes.Clone(value), 0)
		}
		block := stream.AppendBlock(nil, h, records)
		if i >= dictionaryBlocks {
			block = stream.AppendCompressedBlock(nil, h, encoder.AppendBody(nil, stream.AppendBlockBody(nil, records)), stream.ShardID{}, nil)
		}
		row.Blocks = append(row.Blocks, salvage.Block{
			Shard:    stream.ShardID{Stream: 7, Index: i},
			Location: replay.Location{Pack: 10, First: h.First, Last: h.First, Offset: uint32(len(value)), Size: uint32(len(block))},
		})
		value = append(value, block...)
		packer.Add(i, block)
	}
	return packer.Finish(value), row
}

// Each block is listed or not, and damaged or not. An unlisted one was rejected, or its shard is gone.
func TestOnlyDamageToTheDictionaryLosesIntactBlocks(t *testing.T) {
	const blocks = dictionaryBlocks + dependentBlocks
	value, whole := packWithDictionary()
	for combination := range 1 << (2 * blocks) {
		listed, damaged := combination>>blocks, combination&(1<<blocks-1)
		row, stored, wantLost := salvage.Row{Key: whole.Key}, bytes.Clone(value), map[uint32]bool{}
		for i, b := range whole.Blocks {
			if damaged>>i&1 == 1 {
				stored[b.Offset+50]++
			}
			if listed>>i&1 == 0 {
				continue
			}
			row.Blocks = append(row.Blocks, b)
			if damaged>>i&1 == 1 || i >= dictionaryBlocks && damaged&(1<<dictionaryBlocks-1) != 0 {
				wantLost[b.Shard.Index] = true
			}
		}
		row.TakeFrom([][]byte{stored})
		named := map[uint32]bool{}
		for _, b := range row.Missing() {
			named[b.Shard.Index] = true
		}
		if !maps.Equal(named, wantLost) {
			t.Fatalf("listed %05b, damaged %05b: the shards %v are missing, want %v", listed, damaged, named, wantLost)
		}
		got, _ := row.Encode(4000)
		if !salvage.Intact(row.Key.Append(nil), got) || (len(got) == len(value)) != bytes.Equal(got, value) {
			t.Fatalf("listed %05b, damaged %05b: the row is invalid, or passes for the original", listed, damaged)
		}
		for _, b := range row.Blocks {
			block, err := stream.ParseStoredBlock(got[b.Offset:][:b.Size])
			if err == nil {
				block, err = packdict.Resolve(block, got)
			}
			if err != nil || block.Header().First != b.First || block.Lost() != wantLost[b.Shard.Index] {
				t.Fatalf("listed %05b, damaged %05b, shard %d: %+v, %v", listed, damaged, b.Shard.Index, block.Header(), err)
			}
		}
	}
}
