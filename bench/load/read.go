package load

import (
	"context"
	"iter"
	"math/rand/v2"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/stream"
)

// Chunk is records of one shard that came together, in order. Their data is good until who was given it returns.
type Chunk struct {
	Records  iter.Seq[client.StoredRecord]
	CaughtUp bool          // nothing newer was there
	Ended    bool          // the shard is closed and this was the rest of it
	Took     time.Duration // from request to answer; 0 if nobody asked for it
}

// From is where in a shard reading begins. The zero value is its oldest record.
type From struct {
	Newest bool             // what comes after the call
	After  *stream.Sequence // what comes after this record
}

// Reader reads shards. Any number of callers use it at a time.
type Reader interface {
	// Read has take called with all that a shard has from the place on, and with what comes. It returns the
	// error of take, nil at the end of the shard, or an error that will not pass.
	Read(ctx context.Context, shard string, from From, take func(*Chunk) error) error
}

// Pages is a shard that is read by asking.
type Pages interface {
	Iterator(ctx context.Context, shard string, from From) (string, error)
	// Page also gives the iterator to go on with; it is good for a while, and may be used again.
	Page(ctx context.Context, iterator string) (*Chunk, string, error)
}

// Poll is a Reader that asks for one page after the other, and waits for a while when there is nothing new.
func Poll(pages Pages, idle time.Duration) Reader { return poller{pages, idle} }

type poller struct {
	pages Pages
	idle  time.Duration
}

func (p poller) Read(ctx context.Context, shard string, from From, take func(*Chunk) error) error {
	iterator := ""
	for ctx.Err() == nil {
		if iterator == "" {
			var err error
			if iterator, err = p.iterator(ctx, shard, from); err != nil && !bearable(ctx, err) {
				return err
			}
			continue
		}
		c, next, err := p.page(ctx, iterator)
		switch {
		case err != nil && stream.CodeOf(err) == stream.CodeExpiredIterator:
			iterator = ""
			continue
		case err != nil && !bearable(ctx, err):
			return err
		case err != nil:
			continue
		}
		if err := take(c.noting(&from)); err != nil {
			return err
		}
		if iterator = next; next == "" {
			return nil
		}
		if c.CaughtUp {
			sleep(ctx, p.idle)
		}
	}
	return ctx.Err()
}

// bearable tells whether an error may pass, after a pause.
func bearable(ctx context.Context, err error) bool {
	return stream.CodeOf(err).Retryable() && sleep(ctx, longestPause+rand.N(3*longestPause))
}

// noting notes in from which record was the last.
func (c *Chunk) noting(from *From) *Chunk {
	all := c.Records
	c.Records = func(yield func(client.StoredRecord) bool) {
		var last stream.Sequence
		for r := range all {
			last = r.Sequence
			if !yield(r) {
				break
			}
		}
		if last != (stream.Sequence{}) {
			from.After = &last
		}
	}
	return c
}
