// Package cursor steps through the records of a local or remote shard, so that two can be compared.
package cursor

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/stream"
)

const (
	maxAttempts    = 10
	localPageBytes = 512 << 10
)

// Cursor reads a shard from its oldest record, and retries reads for about 20 seconds. The zero Cursor has
// no records. One goroutine may use it.
type Cursor struct {
	// Expired says that records have expired directly before the current record, or before the end.
	Expired bool

	open   func(after mirror.Place) mirror.Reader
	reader mirror.Reader
	page   mirror.Page
	last   mirror.Place
}

// Remote returns a cursor that ends when it has caught up with a source.
func Remote(src mirror.Source, s mirror.Stream, shard uint32, budget mirror.Budget) *Cursor {
	open := src.Open
	if exact, ok := src.(interface {
		OpenForComparison(mirror.Stream, uint32, mirror.Place, mirror.Budget) mirror.Reader
	}); ok {
		open = exact.OpenForComparison
	}
	return &Cursor{open: func(after mirror.Place) mirror.Reader { return open(s, shard, after, budget) }}
}

// Local returns a cursor over the records of a shard up to and including the one at last.
func Local(b *broker.Broker, shard stream.ShardID, last stream.Position) *Cursor {
	if last == 0 {
		return &Cursor{}
	}
	r := &localReader{broker: b, at: broker.Place{Shard: shard}, last: last}
	return &Cursor{open: func(mirror.Place) mirror.Reader { return r }}
}

// Peek returns the current record, which is valid until Advance, or nil at the end.
func (c *Cursor) Peek(ctx context.Context) (*mirror.Record, error) {
	for failures := 0; len(c.page.Records) == 0; {
		if c.open == nil || c.page.CaughtUp || c.page.Ended {
			c.Close()
			return nil, nil
		}
		if c.reader == nil {
			c.reader = c.open(c.last)
		}
		page, err := c.reader.Next(ctx)
		if err = cmp.Or(ctx.Err(), err); err == nil {
			c.page, c.Expired, failures = page, c.Expired || page.Expired != nil, 0
			continue
		}
		if !Resumable(c.reader, err) {
			c.Close()
		}
		failures++
		if !stream.CodeOf(err).Retryable() || failures == maxAttempts || !retry.Sleep(ctx, retry.Backoff(100*time.Millisecond, 5*time.Second, failures)) {
			c.Close()
			return nil, err
		}
	}
	return &c.page.Records[0], nil
}

// Resumable reports whether a reader can continue after an error of Next, which most cannot.
func Resumable(r mirror.Reader, err error) bool {
	resumable, ok := r.(interface{ Resumable() bool })
	return ok && stream.CodeOf(err).Retryable() && resumable.Resumable()
}

// Encrypted reports whether the current record, or one near it, is stored encrypted.
func (c *Cursor) Encrypted() bool { return c.page.Encrypted }

// Advance passes the record that Peek has returned.
func (c *Cursor) Advance() {
	r := &c.page.Records[0]
	c.last = mirror.Place{Position: r.Position, Number: strings.Clone(r.Number), ArrivedMs: r.ArrivedMs}
	c.page.Records, c.Expired = c.page.Records[1:], false
}

// Close releases the cursor's memory.
func (c *Cursor) Close() {
	if c.reader != nil {
		c.reader.Close()
		c.reader = nil
	}
}

// Same reports whether two records agree in everything but their positions.
func Same(a, b *mirror.Record) bool {
	return a.Number == b.Number && a.ArrivedMs == b.ArrivedMs && a.PartitionKey == b.PartitionKey && bytes.Equal(a.Data, b.Data)
}

// localReader can go on after an error.
type localReader struct {
	broker        *broker.Broker
	at            broker.Place
	last          stream.Position
	unreadSinceMs int64
	records       []mirror.Record
}

func (*localReader) Close() {}

func (r *localReader) Next(ctx context.Context) (mirror.Page, error) {
	part, err := r.broker.ReadUnread(ctx, r.at, 0, r.unreadSinceMs, localPageBytes)
	if err != nil {
		if stream.CodeOf(err) == stream.CodeNotFound && r.shardExpired() {
			return mirror.Page{Ended: true, Expired: &mirror.Gap{}}, nil
		}
		return mirror.Page{}, err
	}
	if part.Next <= r.at.Next {
		return mirror.Page{}, stream.Errorf(stream.CodeUnavailable, "the last records of %s cannot be read now", stream.ShardName(r.at.Shard.Index))
	}
	r.at.Next, r.unreadSinceMs, r.records = part.Next, part.UnreadSinceMs, r.records[:0]
	for record := range mirror.Records(part.Blocks) {
		if record.Position <= r.last {
			r.records = append(r.records, record)
		}
	}
	page := mirror.Page{
		Records: r.records, CaughtUp: part.Next > r.last,
		Encrypted: slices.ContainsFunc(part.Blocks, func(b stream.ReadBlock) bool { return b.Block.Encrypted() }),
	}
	if part.Expired.Next != 0 {
		page.Expired = &mirror.Gap{}
	}
	return page, nil
}

func (r *localReader) shardExpired() bool {
	s, ok := r.broker.Cluster().Metadata().StreamByID(r.at.Shard.Stream)
	if !ok {
		return false
	}
	shard, ok := s.Shard(r.at.Shard.Index)
	return !ok || shard.ClosedMs != 0 && shard.ClosedMs < s.HorizonMs(r.broker.Cluster().NowMs())
}
