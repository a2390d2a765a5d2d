package coalesce

import (
	"bytes"
	"crypto/rand"
	"reflect"
	"runtime"
	"testing"

	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/internal/core/precompressed"
	"github.com/runnel-io/runnel/internal/lib/frames"
	"github.com/runnel-io/runnel/stream"
)

func compressed(b Batch, codec frames.Codec) Batch {
	b.Codec = codec
	return b
}

func noisy(b Batch) Batch {
	for _, r := range b.Records {
		_, _ = rand.Read(r.Data)
	}
	return b
}

// precompress uses two frames, which the batcher would not, so that a test can tell whose it has stored.
func precompress(b Batch, codec frames.Codec) Batch {
	var plain []byte
	for _, r := range b.Records {
		plain = append(append(plain, r.PartitionKey...), r.Data...)
	}
	encoded := frames.Append(frames.Append(nil, codec, plain[:777]), codec, plain[777:])
	b.Precompressed = &precompressed.Records{Plain: plain, Frames: encoded}
	return b
}

// entryOf stores the batches with one call, and returns the blocks of its only entry.
func (r *rig) entryOf(batches ...Batch) []stream.Block {
	r.Helper()
	r.stored(r.start(r.Context(), batches...))
	log := r.log()
	if len(log) != 1 {
		r.Fatalf("%d entries", len(log))
	}
	return log[0].blocks
}

func (r *rig) holds(b stream.Block, batches ...Batch) {
	r.Helper()
	b, err := b.Expand(frames.Expand)
	if err != nil {
		r.Fatal(err)
	}
	var got, want []stream.Record
	for _, record := range b.All() {
		got = append(got, record)
	}
	for _, batch := range batches {
		want = append(want, batch.Records...)
	}
	if !reflect.DeepEqual(got, want) {
		r.Errorf("the block's %d records differ from the %d that were put", len(got), len(want))
	}
}

func TestCompressesBlocksThatShrink(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(2 * maxWorkers))
	for _, codec := range []frames.Codec{frames.Fast, frames.Small} {
		bubble(t, Config{}, func(r *rig) {
			r.open(3, 4)
			batches := []Batch{
				compressed(batch(0, "large", 150, 1000), codec),
				compressed(batch(1, "small", 1, 1000), codec),
				compressed(noisy(batch(2, "noise", 150, 1000)), codec),
				batch(3, "off", 20, 1000),
				compressed(batch(4, "large", 150, 1000), codec),
			}
			stored := uint64(0)
			for i, b := range r.entryOf(batches...) {
				if b.Compressed() != (i == 0 || i == 4) {
					r.Errorf("%s, block %d: compressed is %v", codec, i, b.Compressed())
				}
				r.holds(b, batches[i])
				stored += uint64(len(b.Encoded()))
			}
			if got := r.c.tip.Segment(shardlog.Indexed(shardlog.ClassDay)).Bytes; got != stored {
				r.Errorf("the leader counts %d bytes in the segment, but it has %d", got, stored)
			}

			largest := compressed(batch(0, "largest", 1, stream.MaxRecordBytes-1), codec)
			if b := r.entryOf(largest)[0]; b.Compressed() {
				r.holds(b, largest)
			} else {
				r.Error("the largest record is not compressed")
			}
		})
	}
}

func TestOlderLayoutsAreNotCompressed(t *testing.T) {
	bubble(t, Config{Version2: always}, func(r *rig) {
		if r.entryOf(compressed(batch(0, "a", 50, 1000), frames.Fast))[0].Compressed() {
			r.Error("the block is compressed")
		}
	})
}

// While encryption starts, a caller with older metadata still asks for compression.
func TestSealedBlockIsCompressedOnlyIfAllCallersAsk(t *testing.T) {
	key := stream.NewDataKey(1, [stream.DataKeySize]byte{1}, rand.Reader)
	seal, err := key.Seal()
	if err != nil {
		t.Fatal(err)
	}
	bubble(t, Config{}, func(r *rig) {
		for _, codec := range []frames.Codec{frames.None, frames.Fast} {
			outdated, secret := compressed(batch(0, "a", 9, 1000), frames.Fast), compressed(batch(0, "b", 9, 1000), codec)
			secret.Seal = seal
			b := r.entryOf(outdated, secret, outdated)[0]
			if !b.Sealed() || b.Compressed() != (codec != frames.None) {
				r.Fatalf("%s: sealed is %v, compressed is %v", codec, b.Sealed(), b.Compressed())
			}
			if b, err = key.Open(b, shard(0)); err != nil {
				r.Fatal(err)
			}
			r.holds(b, outdated, secret, outdated)
		}
	})
}

func TestKeepsAClientsFramesOnlyIfTheyMatch(t *testing.T) {
	bubble(t, Config{}, func(r *rig) {
		other := compressed(batch(0, "other", 5, 1000), frames.Fast)
		sent := func(codec frames.Codec) Batch {
			return precompress(compressed(batch(0, "sent", 50, 1000), frames.Fast), codec)
		}
		changed := sent(frames.Fast)
		changed.Records[49].Data[999] = 1
		for _, c := range []struct {
			name  string
			batch Batch
			kept  bool
		}{{"equal", sent(frames.Fast), true}, {"another codec", sent(frames.Small), false}, {"other records", changed, false}} {
			b := r.entryOf(other, c.batch, other)[0]
			if kept := bytes.Contains(b.Encoded(), c.batch.Precompressed.Frames); kept != c.kept || !b.Compressed() {
				r.Errorf("%s: kept is %v, compressed is %v", c.name, kept, b.Compressed())
			}
			r.holds(b, other, c.batch, other)
		}
	})
}

func TestIncompressibleStreamIsTriedRarely(t *testing.T) {
	b, attempts := backoff{}, 0
	for range 10_000 {
		if !b.skips(1) {
			attempts++
			b.note(1, false)
		}
	}
	if attempts > 200 || b.skips(2) {
		t.Errorf("%d attempts in 10,000 entries; another stream is skipped: %v", attempts, b.skips(2))
	}

	bubble(t, Config{}, func(r *rig) {
		for range 100 {
			r.entryOf(compressed(noisy(batch(0, "noise", 3, 1000)), frames.Fast))
		}
		plain := 0
		for range 100 {
			if !r.entryOf(compressed(batch(0, "text", 3, 1000), frames.Fast))[0].Compressed() {
				plain++
			}
		}
		if plain == 0 || plain > maxSkipped {
			r.Errorf("%d entries stayed plain after the data became compressible", plain)
		}
	})
}

func TestOnlyAFullEntryOverlapsACompressedOne(t *testing.T) {
	bubble(t, Config{}, func(r *rig) {
		r.holding(true)
		for i, want := range []int{1, 0, 0, 0, 0, 1} { // an entry of four times 512 KiB is full
			r.start(r.Context(), compressed(batch(uint32(i%3), "text", 400, 1000), frames.Fast))
			if got := len(r.log()); got != want {
				r.Fatalf("put %d of 400 KB caused %d entries, want %d", i+1, got, want)
			}
		}
	})
}
