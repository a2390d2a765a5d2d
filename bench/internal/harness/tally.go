package harness

import (
	"context"
	"encoding/binary"
	"fmt"

	"golang.org/x/sync/errgroup"
)

// Tally counts records, so that those that were read can be compared with those that were acknowledged.
type Tally struct {
	Records  int64
	Bytes    int64 // of data
	KeyBytes int64
	Sum      uint64 // of the records' numbers
}

// Count adds a record without its key. A record's number is the first eight bytes of its data, or of
// its ID if it is an event.
func (t *Tally) Count(data []byte) {
	t.Records++
	t.Bytes += int64(len(data))
	if isEvent(data) {
		data = data[eventNumber:]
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
