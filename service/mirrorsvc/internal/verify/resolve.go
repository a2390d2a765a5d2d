package verify

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/definition"
	"github.com/runnel-io/runnel/stream"
)

const parallelCheckpoints = 32

// Checkpoints is the result for one consumer of a copy.
type Checkpoints struct {
	Consumer          string
	Resolved, Pending uint32
	// Problem describes a checkpoint that does not resolve, and Shard is its shard.
	Problem string
	Shard   uint32
	// Waiting describes one of the pending checkpoints.
	Waiting string
}

// verdict is the result for one checkpoint. The zero value means that it resolves.
type verdict struct {
	pending bool
	reason  string // completes "the checkpoint ..."
}

func wrong(format string, args ...any) verdict { return verdict{reason: fmt.Sprintf(format, args...)} }

var notCopied = verdict{true, "is ahead of the copy"}

// tally judges checkpoints in parallel. Of several that do not resolve, it describes the first.
func tally[T any](ctx context.Context, consumer string, all []T, name func(T) (string, uint32), judge func(context.Context, T) (verdict, error)) (Checkpoints, error) {
	verdicts := make([]verdict, len(all))
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(parallelCheckpoints)
	for i, one := range all {
		group.Go(supervise.ErrFunc(ctx, func() (err error) {
			verdicts[i], err = judge(ctx, one)
			return err
		}))
	}
	result := Checkpoints{Consumer: consumer}
	if err := group.Wait(); err != nil {
		return result, err
	}
	for i, v := range verdicts {
		switch text, shard := name(all[i]); {
		case v.pending:
			result.Pending, result.Waiting = result.Pending+1, cmp.Or(result.Waiting, text+" "+v.reason)
		case v.reason == "":
			result.Resolved++
		case result.Problem == "":
			result.Problem, result.Shard = text+" "+v.reason, shard
		}
	}
	return result, nil
}

// Resolver finds positions in a copy as its consumers do. It is safe for concurrent use. It remembers
// what it has found, so it suits one moment.
type Resolver struct {
	broker    *broker.Broker
	copy      *definition.Copy
	positions sync.Map // of func() (stream.Position, error), by start
}

// NewResolver returns a Resolver for a copy.
func NewResolver(b *broker.Broker, of *definition.Copy) *Resolver {
	return &Resolver{broker: b, copy: of}
}

type start struct {
	shard uint32
	from  stream.From
}

// position returns where an iterator from GetShardIterator begins. It waits for the shard's quota of such calls.
func (r *Resolver) position(ctx context.Context, shard uint32, from stream.From) (stream.Position, error) {
	once, _ := r.positions.LoadOrStore(start{shard, from}, sync.OnceValues(func() (stream.Position, error) {
		const maxAttempts = 50
		for attempt := 1; ; attempt++ {
			token, err := r.broker.Iterator(ctx, r.copy.Name, stream.ShardName(shard), from)
			if err == nil {
				iterator, err := r.broker.Cluster().Metadata().Keyring().OpenIterator(token, r.broker.Cluster().NowMs())
				return iterator.Position, err
			}
			if stream.CodeOf(err) != stream.CodeThroughputExceeded || attempt == maxAttempts || !retry.Sleep(ctx, 200*time.Millisecond) {
				return 0, err
			}
		}
	}))
	return once.(func() (stream.Position, error))()
}

// found is the first record from some position on. Its position is 0 if there is none.
type found struct {
	position stream.Position
	number   string // as the Kinesis API shows it
	shard    stream.ShardInfo
}

// first reads without a charge, so that it takes nothing from consumers that have already moved.
func (r *Resolver) first(ctx context.Context, shard uint32, from stream.Position) (found, error) {
	for at := (broker.Place{Shard: stream.ShardID{Stream: r.copy.ID, Index: shard}, Next: from}); ; {
		part, err := r.broker.ReadShard(ctx, at, 0, 1)
		if err != nil {
			return found{}, err
		}
		for stamp := range (stream.ReadResult{Shard: part.Shard, Blocks: part.Blocks}).Records() {
			if stamp.Origin != nil {
				return found{stamp.Sequence.Position, strings.Clone(stamp.Origin.Number), part.Shard}, nil
			}
			return found{stamp.Sequence.Position, part.Shard.NumberPrefix + stamp.Sequence.String(), part.Shard}, nil
		}
		if part.Stale {
			return found{}, stream.Errorf(stream.CodeUnavailable, "%s of the copy has no leader", stream.ShardName(shard))
		}
		if part.Next <= at.Next || part.MillisBehind == 0 {
			return found{shard: part.Shard}, nil
		}
		at.Next = part.Next
	}
}

// rejected turns the error of an iterator into a verdict, unless it says nothing about the checkpoint.
func rejected(err error) (verdict, error) {
	switch {
	case definition.HasCode(err, stream.CodeOverloaded):
		return notCopied, nil
	case definition.HasCode(err, stream.CodeInvalidArgument, stream.CodeValidation):
		return wrong("is rejected: %s", definition.Text(err)), nil
	}
	return verdict{}, err
}
