package checkpoint

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/runnel-io/runnel/internal/aws/envelope"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/kv"
)

// keyPause separates the attempts to use a key that is disabled or missing.
const keyPause = time.Second

// Key returns the key that encrypts the checkpoint, or nil.
func (l *Lease) Key() *envelope.Ref { return l.head.Key }

// place binds an envelope to its row.
func place(p kv.Partition, key []byte) []byte { return slices.Concat([]byte(p), []byte{0}, key) }

// sealer encrypts what one commit stores. Without a key it changes nothing.
type sealer struct {
	key       *envelope.Key
	partition kv.Partition
}

func (l *Lease) sealer(ctx context.Context, ref *envelope.Ref) (s sealer, err error) {
	if ref == nil {
		return s, nil
	}
	s.partition = l.Partition
	err = l.awaitKey(ctx, func() (err error) {
		s.key, err = l.keys.Get(ctx, *ref)
		return err
	})
	return s, err
}

func (s sealer) active() bool { return s.key != nil }

func (s sealer) item(p kv.Put) kv.Put {
	if s.active() {
		p.Value = s.key.Seal(p.Value, place(s.partition, p.Key))
	}
	return p
}

// chunks returns puts with the chunks of the log encrypted. It does not change its argument, so that
// a large snapshot is never in memory twice.
func (s sealer) chunks(puts []kv.Put) []kv.Put {
	if !s.active() {
		return puts
	}
	puts = slices.Clone(puts)
	for i, p := range puts {
		if bytes.HasPrefix(p.Key, []byte(logPrefix)) {
			puts[i] = s.item(p)
		}
	}
	return puts
}

func (s sealer) events(events []kv.Event) (_ []kv.Event, err error) {
	for i := 0; s.active() && i < len(events) && err == nil; i++ {
		events[i], err = events[i].Sealed(s.key)
	}
	return events, err
}

// openChunks decrypts, in place, those of a span's chunks that are envelopes.
func (l *Lease) openChunks(ctx context.Context, prefix string, s span, chunks [][]byte) error {
	if s.Sealed > uint64(len(chunks)) {
		return unreadable("its head is malformed")
	}
	for n := s.Next - s.Sealed; n < s.Next; n++ {
		err := l.awaitKey(ctx, func() error {
			chunk, err := l.keys.Open(ctx, chunks[n-s.First], place(l.Partition, numberedKey(prefix, n)))
			if err == nil {
				chunks[n-s.First] = chunk
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// awaitKey repeats use while its key is unavailable. An operator can enable or restore the key, and
// the application then continues where it was.
func (l *Lease) awaitKey(ctx context.Context, use func() error) error {
	for {
		err := use()
		if errors.Is(err, envelope.ErrInvalid) {
			return unreadable(err.Error())
		}
		if err != nil {
			err = keyError(err)
		}
		if l.OnRetry != nil {
			l.OnRetry(err)
		}
		if err == nil {
			return nil
		}
		if !retry.Sleep(ctx, keyPause) {
			return ctx.Err()
		}
	}
}

func keyError(err error) error {
	return fmt.Errorf("the state and output are encrypted with the key of the source, which cannot be used: %w", err)
}

// isSealed reports whether a queue's item is an envelope. A plain item begins with the high byte of a
// length below 16 MiB, which is zero, so it cannot be mistaken for one.
func isSealed(item kv.Item) bool { return len(item.Value) > 0 && item.Value[0] == envelope.Version }

// open returns the entries of a queue's item.
func (q *Queue) open(ctx context.Context, item kv.Item) ([]byte, error) {
	if !isSealed(item) {
		return item.Value, nil
	}
	value, err := q.keys.Open(ctx, item.Value, place(q.partition, item.Key))
	if err != nil {
		return nil, keyError(err)
	}
	return value, nil
}
