package harness

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/client"
)

// Source makes numbered records of one size, each with a key of its own. It is safe for concurrent use.
type Source struct {
	size int
	fill func(data []byte, number uint64) // must write the number where Tally.Count looks for it
	next atomic.Uint64
}

// Random returns a source of incompressible data.
func Random(size int) *Source {
	return &Source{size: size, fill: func(data []byte, number uint64) {
		for i := 8; i < len(data); i += 8 { // The last word may overlap the one before it.
			binary.LittleEndian.PutUint64(data[min(i, len(data)-8):], rand.Uint64())
		}
		binary.BigEndian.PutUint64(data, number)
	}}
}

const poolBytes = 4 << 20

// Pooled returns a source that copies its data from random places in 4 MiB of random bytes. It takes
// less CPU time from the servers than Random, but a compressor that sees many records finds repeats.
func Pooled(size int) *Source {
	pool := make([]byte, poolBytes+size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(pool) // It never fails.
	return &Source{size: size, fill: func(data []byte, number uint64) {
		copy(data, pool[rand.IntN(poolBytes):])
		binary.BigEndian.PutUint64(data, number)
	}}
}

const jsonBegin, jsonEnd = `{"id":"`, `"}`

// Words returns a source of JSON objects with the members id, level, path and text. The text is drawn
// from a thousand words.
func Words(size int) *Source {
	random := rand.New(rand.NewChaCha8([32]byte{}))
	words := make([][]byte, 1000)
	for i := range words {
		for range 3 + random.IntN(8) {
			words[i] = append(words[i], 'a'+byte(random.IntN(26)))
		}
		words[i] = append(words[i], ' ')
	}
	var pool []byte
	for len(pool) < poolBytes+size {
		pool = append(pool, words[random.IntN(len(words))]...)
	}
	return &Source{size: size, fill: func(data []byte, number uint64) {
		head := fmt.Appendf(data[:0], jsonBegin+`%08x","level":"info","path":"/orders/%04d","text":"`, uint32(number), number%1000)
		copy(data[len(head):], pool[rand.IntN(poolBytes):])
		copy(data[len(data)-len(jsonEnd):], jsonEnd)
	}}
}

// Take returns the next records. Nothing overwrites them later, because an asynchronous client keeps them.
func (s *Source) Take(count int) []client.Record {
	first := s.next.Add(uint64(count)) - uint64(count)
	records, data := make([]client.Record, count), make([]byte, count*s.size)
	for i := range records {
		number := first + uint64(i)
		records[i] = client.Record{PartitionKey: "key-" + strconv.FormatUint(number, 10), Data: data[i*s.size : (i+1)*s.size : (i+1)*s.size]}
		s.fill(records[i].Data, number)
	}
	return records
}

// Tally counts records, so that those that were read can be compared with those that were acknowledged.
type Tally struct {
	Records  int64
	Bytes    int64 // of data
	KeyBytes int64
	Sum      uint64 // of the records' numbers
}

// Count adds a record without its key. A record's number is the first eight bytes of its data, or of
// its first member if it is JSON.
func (t *Tally) Count(data []byte) {
	t.Records++
	t.Bytes += int64(len(data))
	if len(data) > len(jsonBegin) && data[0] == '{' {
		data = data[len(jsonBegin):]
	}
	if len(data) >= 8 {
		t.Sum += binary.BigEndian.Uint64(data)
	}
}

// CountKeyed adds a record and the length of its key.
func (t *Tally) CountKeyed(keyBytes int, data []byte) {
	t.KeyBytes += int64(keyBytes)
	t.Count(data)
}

// Add adds the records of another tally.
func (t *Tally) Add(o Tally) {
	*t = Tally{t.Records + o.Records, t.Bytes + o.Bytes, t.KeyBytes + o.KeyBytes, t.Sum + o.Sum}
}

// Size returns the bytes of data and keys.
func (t Tally) Size() int64 { return t.Bytes + t.KeyBytes }

// Check returns an error unless read has the same records as t.
func (t Tally) Check(read Tally) error {
	if t != read {
		return fmt.Errorf("%d records of %d bytes (sum %x) were acknowledged, but %d records of %d bytes (sum %x) were read",
			t.Records, t.Size(), t.Sum, read.Records, read.Size(), read.Sum)
	}
	return nil
}

// Concurrently calls do in n goroutines and adds up their records. The first error cancels the others.
func Concurrently(ctx context.Context, n int, do func(ctx context.Context, i int) (Tally, error)) (all Tally, err error) {
	parts := make([]Tally, n)
	group, ctx := errgroup.WithContext(ctx)
	for i := range parts {
		group.Go(func() (err error) {
			parts[i], err = do(ctx, i)
			return err
		})
	}
	err = group.Wait()
	for _, p := range parts {
		all.Add(p)
	}
	return all, err
}
