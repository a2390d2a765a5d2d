package broker

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/stream"
)

// simUndoer deletes a stream of its own, undeletes it, and checks that it has every acknowledged record.
type simUndoer struct {
	w    *simWorld
	rng  *rand.Rand
	name string
	want map[string]stream.Sequence // by data
}

var errSimCalm = errors.New("the world is calm")

// undoDeletions uses a new stream whenever the world has slept, which may end the undo period and the retention.
func (w *simWorld) undoDeletions() {
	u := simUndoer{w: w, rng: w.rand()}
	for life := 0; w.calm.Err() == nil; life++ {
		slept := w.slept.Load()
		u.name, u.want = fmt.Sprint("undone-", life), map[string]stream.Sequence{}
		err := u.until("create", func(ctx context.Context, b *Broker) error {
			if b.meta.Topology().Version < metadata.VersionStrictAuth {
				return stream.Errorf(stream.CodeUnavailable, "not finalized")
			}
			if err := b.Undo().SetPeriod(ctx, 24*time.Hour); err != nil {
				return err
			}
			if err := b.CreateStream(ctx, StreamSpec{Name: u.name, Shards: 2}); stream.CodeOf(err) != stream.CodeInUse {
				return err
			}
			return nil
		})
		for err == nil && w.slept.Load() == slept {
			err = u.round()
		}
		if err != nil && !errors.Is(err, errSimCalm) && w.slept.Load() == slept {
			w.register.fail("stream %s: %v", u.name, err)
			return
		}
	}
}

// until repeats a step through any node while its error is one that passes.
func (u *simUndoer) until(what string, step func(context.Context, *Broker) error) error {
	for u.w.calm.Err() == nil {
		u.w.pause(time.Duration(u.rng.Int64N(int64(time.Second))))
		v, b := u.w.someone(u.rng)
		if b == nil {
			continue
		}
		ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
		err := step(ctx, b)
		cancel()
		switch code := stream.CodeOf(err); {
		case v.dead.Load():
		case err == nil:
			return nil
		case !code.Retryable() && code != stream.CodeInUse:
			return fmt.Errorf("%s: %w", what, err)
		}
	}
	return errSimCalm
}

// status returns the stream's status at the metadata leader, or "" if it does not exist.
func (u *simUndoer) status(ctx context.Context, b *Broker) (Status, error) {
	info, err := b.DescribeStream(ctx, u.name)
	switch {
	case stream.CodeOf(err) == stream.CodeNotFound:
		return "", nil
	case err == nil && info.Stale:
		return "", errSimPending
	}
	return info.Status, err
}

var errSimPending = stream.Errorf(stream.CodeUnavailable, "not yet")

// reach repeats a change until the stream has a status. A lost attempt may arrive for as long as its deadline lasts.
func (u *simUndoer) reach(want Status, change func(context.Context, *Broker) error) error {
	var lostUntil time.Time
	err := u.until("reach "+string(want), func(ctx context.Context, b *Broker) error {
		status, err := u.status(ctx, b)
		if err != nil || status == want {
			return err
		}
		if change != nil && (status == "" || status == StatusActive) && change(ctx, b) != nil {
			lostUntil, _ = ctx.Deadline()
		}
		return errSimPending
	})
	u.w.pause(time.Until(lostUntil))
	return err
}

func (u *simUndoer) put(ctx context.Context, b *Broker) (stored bool) {
	data := fmt.Sprint(u.rng.Uint64())
	results, err := b.Put(ctx, u.name, []PutRecord{{PartitionKey: data, Data: []byte(data)}})
	if stored = err == nil && results[0].Err == nil; stored {
		u.want[data] = results[0].Sequence
	}
	return stored
}

func (u *simUndoer) round() error {
	if err := u.reach(StatusActive, nil); err != nil {
		return err
	}
	if err := u.until("put", func(ctx context.Context, b *Broker) error { u.put(ctx, b); return nil }); err != nil {
		return err
	}
	if err := u.reach("", func(ctx context.Context, b *Broker) error { return b.DeleteStream(ctx, u.name, false) }); err != nil {
		return err
	}
	err := u.until("put into the deleted stream", func(ctx context.Context, b *Broker) error {
		if u.put(ctx, b) {
			return errors.New("the record was stored")
		}
		return nil
	})
	if err != nil {
		return err
	}
	slept := u.w.slept.Load()
	err = u.until("list", func(ctx context.Context, b *Broker) error {
		all, err := b.Undo().List(ctx, u.name)
		if err == nil && len(all) != 1 {
			return fmt.Errorf("%d streams are kept", len(all))
		}
		return err
	})
	if err == nil {
		err = u.reach(StatusActive, func(ctx context.Context, b *Broker) error {
			_, err := b.Undo().Undelete(ctx, u.name, 0, u.name)
			if stream.CodeOf(err) == stream.CodeNotFound && u.w.slept.Load() != slept {
				return b.CreateStream(ctx, StreamSpec{Name: u.name, Shards: 2}) // ends the wait; the caller then starts afresh
			}
			return err
		})
	}
	if err != nil {
		return err
	}
	return u.until("read", u.check)
}

func (u *simUndoer) check(ctx context.Context, b *Broker) error {
	if err := b.cluster.ReadBarrier(ctx); err != nil {
		return err
	}
	found := 0
	for shard := range uint32(2) {
		token, err := b.Iterator(ctx, u.name, stream.ShardName(shard), From{Kind: TrimHorizon})
		for more := true; more && err == nil; {
			var res ReadResult
			if res, err = b.Read(ctx, token, 1000); err == nil && res.Stale {
				err = errSimPending
			}
			for st, r := range res.Records() {
				if seq, ok := u.want[string(r.Data)]; ok && seq == st.Sequence {
					found++
				}
			}
			token, more = res.NextToken, len(res.Blocks) > 0
		}
		if err != nil {
			return err
		}
	}
	if found != len(u.want) {
		return fmt.Errorf("%d of %d acknowledged records are back", found, len(u.want))
	}
	u.w.register.mu.Lock()
	defer u.w.register.mu.Unlock()
	u.w.register.undeleted++
	return nil
}
