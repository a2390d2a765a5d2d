package scenario

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/bench/figures"
	"github.com/runnel-io/runnel/bench/internal/arrivals"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/consumer"
	"github.com/runnel-io/runnel/stream"
)

const (
	// groupSession is the members' session timeout, and the consumer's default.
	groupSession = 10 * time.Second
	// groupBatch is the most records in one call of a handler.
	groupBatch = 1000
	// readyTimeout bounds the wait for a group or a delivery stream to be ready.
	readyTimeout = 2 * time.Minute
)

// group puts records while the members of a temporary consumer group read them.
func (r *Run) group(ctx context.Context) error {
	return r.onStream(ctx, func(ctx context.Context) error {
		return withBacklogLimit(ctx, maxWaitingRecords, "records", r.loadGroup)
	})
}

// consumerGroup is the members of a load's group. It is their consumer.Hook.
type consumerGroup struct {
	client       *client.Client
	stream, name string
	members      []*consumer.Consumer

	checkpoints, rejectedCheckpoints, assignments atomic.Int64
}

func (g *consumerGroup) OnAssign(string) { g.assignments.Add(1) }

func (g *consumerGroup) OnCheckpoint(_ string, _ stream.Position, err error) {
	if err != nil {
		g.rejectedCheckpoints.Add(1)
	} else {
		g.checkpoints.Add(1)
	}
}

func (r *Run) newGroup() (*consumerGroup, error) {
	g := &consumerGroup{client: r.cfg.Service.(nativeService).Client(), stream: r.stream, name: fmt.Sprintf("bench-%08x", rand.Uint32())}
	for i := range r.cfg.Readers {
		member, err := consumer.New(g.client, g.stream, g.name, consumer.WithStart(client.Latest()), consumer.WithSession(groupSession),
			consumer.WithCheckpoints(r.cfg.Checkpoints), consumer.WithLabel(fmt.Sprintf("bench-%d", i+1)), consumer.WithHooks(g))
		if err != nil {
			return nil, err
		}
		g.members = append(g.members, member)
	}
	return g, nil
}

func (r *Run) loadGroup(ctx context.Context, limit arrivals.Limit) (err error) {
	g, err := r.newGroup()
	if err != nil {
		return err
	}
	m := arrivals.NewBySequence(r.prepare(true), 1, limit, r.countArrivals)
	defer func() {
		if !errors.Is(err, ErrBroken) {
			undo(ctx, &err, "delete consumer group "+g.name, g.delete)
		}
	}()
	r.say("starting consumer group %s", g.name)
	failed, stop := g.start(ctx, func(records []consumer.Record) {
		if r.counting.Load() {
			r.read.Add(figures.Sample{At: time.Now(), Calls: 1})
		}
		m.Read(func(yield func(stream.Sequence) bool) {
			for _, record := range records {
				// The records of another writer's aggregate share a sequence number, and are no duplicates.
				if record.Place == 0 && !yield(record.Sequence) {
					return
				}
			}
		})
	})
	loading, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(failed, cancel)()
	if err := g.awaitBalance(loading); err != nil {
		return cmp.Or(stop(), err)
	}
	assigned := g.assignments.Load()
	err = r.putAndFollow(loading, following{
		putter: m.To(r.cfg.Service.Putter(r.stream)), source: m, copies: 1, failover: groupSession,
		read: func(ctx context.Context) error { // the members are running already
			select {
			case <-ctx.Done():
			case <-failed.Done():
			}
			return nil
		},
	})
	moves := g.assignments.Load() - assigned // members that leave hand their shards over
	err = errors.Join(err, stop())
	counts := m.Counts()
	r.counts = []figures.Total{
		{Name: "duplicates", Value: counts.Duplicates},
		{Name: "other records", Value: counts.Others},
		{Name: "checkpoints", Value: g.checkpoints.Load()},
		{Name: "rejected checkpoints", Value: g.rejectedCheckpoints.Load()},
		{Name: "shard reassignments", Value: moves},
	}
	if counts.Skipped > 0 {
		r.checked = r.skippedRecords(counts)
		return errors.Join(fmt.Errorf("%w; consumer group %s was kept", ErrBroken, g.name), err)
	}
	return err
}

// skippedRecords returns the check of a run in which the group has passed over stored records.
func (r *Run) skippedRecords(counts arrivals.Counts) *figures.Checked {
	put := r.put.Flow()
	return &figures.Checked{
		Rounds: 1, Acknowledged: put.Records, Refused: put.Rejected, Unknown: put.Unknown, Served: r.read.Records() + counts.Duplicates,
		Broken: map[string]int{"skipped by the consumer group": int(counts.Skipped)},
	}
}

// start runs the members until stop is called. failed ends if one of them gives up, and stop then
// returns its error.
func (g *consumerGroup) start(ctx context.Context, handle func([]consumer.Record)) (failed context.Context, stop func() error) {
	running, cancel := context.WithCancel(context.WithoutCancel(ctx)) // they drain after an interruption too
	members, running := errgroup.WithContext(running)
	for _, member := range g.members {
		members.Go(func() error {
			return member.RunBatches(running, groupBatch, func(_ context.Context, records []consumer.Record) error {
				handle(records)
				return nil
			})
		})
	}
	return running, func() error {
		cancel()
		if err := members.Wait(); err != nil {
			return fmt.Errorf("consumer group %s: %w", g.name, err)
		}
		return nil
	}
}

// awaitBalance waits until the members have divided the open shards, so that the first rebalancing
// does not count as latency.
func (g *consumerGroup) awaitBalance(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, readyTimeout,
		stream.Errorf(stream.CodeUnavailable, "the members of consumer group %s have not divided the shards after %v", g.name, readyTimeout))
	defer cancel()
	shards, err := g.client.ListShards(ctx, g.stream, client.ShardFilter{Kind: client.FilterAtLatest})
	if err != nil {
		return err
	}
	return pollUntil(ctx, 20*time.Millisecond, func() (bool, error) {
		owned, fewest, most := 0, len(shards), 0
		for _, member := range g.members {
			n := len(member.Progress())
			owned, fewest, most = owned+n, min(fewest, n), max(most, n)
		}
		return owned >= len(shards) && most-fewest <= 1, nil
	})
}

func (g *consumerGroup) delete(ctx context.Context) error {
	err := g.client.DeleteGroup(ctx, g.stream, g.name, true)
	if g.assignments.Load() == 0 {
		return nil // the group may never have existed, and the reason is reported already
	}
	return err
}
