package clientsim

import (
	"context"
	"fmt"
	"time"

	"google.golang.org/grpc/metadata"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/simcluster"
	"github.com/runnel-io/runnel/stream"
)

// follower is a program that follows the stream from its oldest record, and again after a deletion.
type follower struct {
	program
	w    *world
	opts []client.SubscribeOption

	ownCalls bool // it has a call for each shard, as released clients do
	batches  int  // that it has asked for

	// world.mu guards these.
	reading *reading  // of the current call of Follow; nil before its first record
	busyTo  time.Time // it does not call Next before then
}

func (w *world) startFollowers() {
	for i, opts := range [][]client.SubscribeOption{
		nil,
		{client.WithCredit(1 << 10)}, // so little that a slow follower leaves its backlog on the server
		{client.FromReplicas(5 * time.Second)},
		{client.WithCredit(8 << 10)},
	} {
		f := &follower{program: w.newProgram(fmt.Sprint("follower ", i)), w: w, ownCalls: i == 3}
		f.opts = append(opts, client.OnExpired(f.onExpired))
		w.followers = append(w.followers, f)
		w.programs.Go(func() {
			for running := true; running; running = sleep(w.reading, 500*time.Millisecond) {
				f.follow(w.reading)
			}
		})
	}
}

func (f *follower) follow(ctx context.Context) {
	w, changes := f.w, 0
	w.locked(func() { f.reading, changes = nil, w.orders.changes })
	if f.ownCalls {
		ctx = metadata.AppendToOutgoingContext(ctx, "follower", f.name)
	}
	source, err := f.client.Follow(ctx, w.orders.name, client.Horizon(), f.opts...)
	started := err == nil
	if started {
		err = f.drain(ctx, source)
		source.Close()
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	switch code := stream.CodeOf(err); {
	case ctx.Err() != nil:
	case !started && (code.Retryable() || code == stream.CodeInUse && w.orders.deletedSince(changes)):
	case code != stream.CodeNotFound || !w.orders.deletedSince(changes):
		w.violate("%s has failed with code %v: %w", f.name, code, err)
	case f.reading != nil:
		w.counts["followers ended by a deletion"]++
	}
}

func (f *follower) drain(ctx context.Context, source *client.Follower) error {
	for {
		batch, err := f.next(ctx, source)
		if err != nil {
			return err
		}
		var busy time.Duration
		f.w.locked(func() {
			for stored := range batch.Records() {
				for _, r := range f.w.orders.unpack(stored) {
					f.process(r)
				}
			}
			busy = time.Until(f.busyTo)
		})
		sleep(ctx, max(busy, simcluster.UpTo(f.rng, 40*time.Millisecond)))
	}
}

// next borrows every other batch, which is overwritten afterwards.
func (f *follower) next(ctx context.Context, source *client.Follower) (*client.Batch, error) {
	if f.batches++; f.batches%2 == 0 {
		return source.Next(ctx)
	}
	borrowed, err := source.Borrow(ctx)
	return (*client.Batch)(borrowed), err
}

func (f *follower) process(r *record) {
	if f.reading == nil {
		f.reading = f.w.orders.newReading(f.name, r.at.incarnation)
	}
	if r.at.incarnation != f.reading.incarnation {
		f.w.violate("%s has silently continued in a recreated stream with %v", f.name, r)
	} else if !f.reading.add(r) {
		f.w.violate("%s has got %v twice", f.name, r)
	}
}

func (f *follower) onExpired(e client.Expired) {
	f.w.mu.Lock()
	defer f.w.mu.Unlock()
	if f.reading == nil {
		f.reading = f.w.orders.newReading(f.name, f.w.orders.incarnation())
	}
	f.reading.addExpired(e)
	f.w.counts["expiry reports of followers"]++
}

func (w *world) followersCaughtUp() error {
	for _, f := range w.followers {
		if f.reading == nil || f.reading.incarnation != w.orders.incarnation() {
			return fmt.Errorf("%s has got nothing from the current stream", f.name)
		}
		if err := f.reading.check(true); err != nil {
			return err
		}
	}
	return nil
}
