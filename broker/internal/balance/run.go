package balance

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/broker/internal/balance/planner"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/spans"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/stream"
)

const (
	tickEvery   = time.Second
	sampleEvery = 5 * time.Second
	// leaderRest follows each move of leaders for load. If the controller could not make it, shards move instead.
	leaderRest = time.Minute
	// replicaRest follows each copy of a group, because the source frees its space only gradually.
	replicaRest = 5 * time.Minute

	// parallelStreams and shardsAtOnce bound the shards whose puts wait for a move at the same time.
	parallelStreams, shardsAtOnce = 4, 16
)

// Run balances the cluster whenever this node leads the metadata, until ctx ends.
func (svc *Service) Run(ctx context.Context) {
	var nextSample time.Time
	var moving chan struct{} // not nil while shards are being moved; closed when that ends
	confirmed := false
	for retry.Sleep(ctx, tickEvery) {
		select {
		case <-moving:
			moving = nil
		default:
		}
		l := svc.controller.Layout()
		if l == nil || !l.Topology.Formed || !svc.finalized() {
			svc.reset()
			confirmed = false
			continue
		}
		if l.Copying != "" {
			svc.postpone(&svc.keepReplicasUntil, replicaRest)
		}
		if now := time.Now(); !now.Before(nextSample) {
			svc.sample(ctx, l)
			nextSample = now.Add(sampleEvery)
		} else if !l.Hurried {
			continue
		}
		report, plan, due := svc.assess()
		svc.latest.Store(&report)
		svc.announce(report, due)
		// Work must be due twice in a row, so that nodes that join together are planned for together.
		if due && confirmed && moving == nil {
			moving = svc.begin(ctx, plan)
			due = false
		}
		confirmed = due
	}
}

// reset discards the state that is valid only on the metadata leader.
func (svc *Service) reset() {
	svc.latest.Store(nil)
	svc.controller.Announce("")
	svc.mu.Lock()
	defer svc.mu.Unlock()
	svc.histories, svc.failure = histories{}, nil
}

func (svc *Service) postpone(until *time.Time, by time.Duration) {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	*until = time.Now().Add(by)
}

// announce shows due work in the cluster's status, where older clients look for it.
func (svc *Service) announce(r Report, due bool) {
	if !due {
		r.Reason = ""
	}
	svc.controller.Announce(r.Reason)
}

// begin starts the first part of a plan. If that moves shards, it returns a channel that is closed at
// the end; sampling continues meanwhile.
func (svc *Service) begin(ctx context.Context, plan planner.Plan) chan struct{} {
	if len(plan.Steps) > 0 {
		if plan.Steps[0].Replica {
			svc.postpone(&svc.keepReplicasUntil, replicaRest)
		} else {
			svc.postpone(&svc.keepLeadersUntil, leaderRest)
			svc.noteMove()
		}
		svc.controller.Suggest(plan.Steps)
		return nil
	}
	done := make(chan struct{})
	svc.cluster.Go(func() {
		defer close(done)
		err := svc.moveShards(ctx, plan.Shards)
		if err != nil && ctx.Err() == nil {
			svc.cluster.Logger().Warn("cannot move shards for balance; will retry", "error", err)
		}
		svc.mu.Lock()
		defer svc.mu.Unlock()
		svc.failure = err
	})
	return done
}

// moveShards makes the moves until the plan is outdated. A stream that fails or is being changed does
// not hold up the others; the next plan includes it again.
func (svc *Service) moveShards(ctx context.Context, moves []planner.ShardMove) error {
	byStream := map[stream.StreamID][]spans.Move{}
	for _, m := range moves {
		byStream[m.Shard.Stream] = append(byStream[m.Shard.Stream], spans.Move{Shard: m.Shard.Index, To: m.To})
	}
	nodes := svc.meta.Topology().Nodes
	var all errgroup.Group
	all.SetLimit(parallelStreams)
	for _, id := range slices.Sorted(maps.Keys(byStream)) {
		all.Go(func() error {
			for round := range slices.Chunk(byStream[id], shardsAtOnce) {
				s, ok := svc.meta.StreamByID(id)
				if !ok || s.Op != nil || !svc.enabled() || !svc.cluster.LeadsMetadata() || !slices.Equal(nodes, svc.meta.Topology().Nodes) {
					break
				}
				if err := svc.moveRound(ctx, id, round); err != nil {
					return fmt.Errorf("stream %s: %w", s.Name, err)
				}
			}
			return nil
		})
	}
	return all.Wait()
}

func (svc *Service) moveRound(ctx context.Context, id stream.StreamID, round []spans.Move) error {
	ctx, cancel := context.WithTimeout(ctx, cluster.OperationTimeout)
	defer cancel()
	svc.noteMove() // a report can see the moves before MoveShards returns
	defer svc.noteMove()
	err := svc.control.MoveShards(ctx, id, round)
	if err == nil {
		svc.moved.Add(uint64(len(round)))
	}
	return err
}
