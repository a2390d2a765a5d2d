package readers

import (
	"bytes"
	"context"
	"io"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"

	"github.com/runnel-io/runnel/storage/internal/opaque"
)

// Replacements keeps reads away from a span while IngestAndExcise replaces it. Pebble removes the old
// rows before it publishes the sequence number of the new ones, so a read that began in between would
// find neither, and report no error. Iterators that are already open keep the old rows.
//
// The zero value is ready to use. It is safe for concurrent use, but only one span may be replaced at a time.
type Replacements struct {
	// latest gets a new value whenever a replacement begins or ends.
	latest atomic.Pointer[replacement]
}

type replacement struct {
	lo, hi []byte
	done   chan struct{} // nil once it has ended
}

// Begin makes new reads of the keys in [lo, hi) wait until end is called.
func (r *Replacements) Begin(lo, hi []byte) (end func()) {
	done := make(chan struct{})
	r.latest.Store(&replacement{lo, hi, done})
	return func() {
		r.latest.Store(&replacement{})
		close(done)
	}
}

// await waits until no key from first to last, both included, is being replaced. A nil last has no
// limit. A read is valid if latest still equals the result once the read has its view of the store.
func (r *Replacements) await(first, last []byte) *replacement {
	for {
		now := r.latest.Load()
		if now == nil || now.done == nil || bytes.Compare(first, now.hi) >= 0 || last != nil && bytes.Compare(last, now.lo) < 0 {
			return now
		}
		<-now.done
	}
}

// Guard returns a reader of the newest rows of db that sees each replacement entirely or not at all.
func (r *Replacements) Guard(db opaque.DB) opaque.Reader {
	return opaque.WrapReader(&guarded{opaque.UnwrapDB(db), r})
}

type guarded struct {
	*pebble.DB
	replacements *Replacements
}

func (g *guarded) Get(key []byte) ([]byte, io.Closer, error) {
	for {
		before := g.replacements.await(key, key)
		value, closer, err := g.DB.Get(key)
		if err == nil || g.replacements.latest.Load() == before { // a row that was found is the old or the new one
			return value, closer, err
		}
	}
}

func (g *guarded) NewIter(o *pebble.IterOptions) (*pebble.Iterator, error) {
	return g.NewIterWithContext(context.Background(), o)
}

func (g *guarded) NewIterWithContext(ctx context.Context, o *pebble.IterOptions) (*pebble.Iterator, error) {
	for {
		before := g.replacements.await(o.GetLowerBound(), o.GetUpperBound())
		it, err := g.DB.NewIterWithContext(ctx, o)
		if err != nil || g.replacements.latest.Load() == before {
			return it, err
		}
		if err := it.Close(); err != nil {
			return nil, err
		}
	}
}
