package fetch

// This file finds the positions of sequence numbers in shards that have foreign ones. The rules are in
// docs/internals/design/mirrors.md.

import (
	"context"
	"strings"
	"sync"
	"time"

	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/stream"
)

const (
	// numberWait is how long a reader waits for a mirror to show whether a number is beyond the source's last
	// record. It exceeds the time by which a mirror that has caught up is behind.
	numberWait = 8 * time.Second
	// maxAskedNumbers keeps askedNumbers under 3 MiB.
	maxAskedNumbers = 10_000
)

// isBare reports whether a number has only a position. The Spark connector seeks by position, and cannot
// derive a copy's own numbers from those that it is shown.
func isBare(seq stream.Sequence) bool { return seq.CreatedSec == 0 && seq.ArrivedSec == 0 }

// ownForm parses a number that looks like one of the stream's own, from any of its shards.
func ownForm(r shardgroup.ShardRef, text string) (stream.Sequence, bool) {
	seq, err := mirror.ParseOwn(r.Stream.Settings().NumberPrefix, text)
	if err != nil {
		return seq, false
	}
	if isBare(seq) {
		start, err := stream.ParseSequence(r.Shard.OriginStart)
		return seq, seq.Shard == r.Shard.ID.Index && (err != nil || !isBare(start))
	}
	sh, ok := r.Stream.Shard(seq.Shard)
	return seq, ok && sh.CreatedSec == seq.CreatedSec
}

// ownPosition returns the position at which a reader begins with an own number.
func ownPosition(seq stream.Sequence, after bool) stream.Position {
	if after || seq == seq.Gap() {
		return seq.Position + 1
	}
	return max(seq.Position, 1)
}

// mayBeForeign reports whether the source of a copied shard can have issued a number.
func (svc *Service) mayBeForeign(r shardgroup.ShardRef, text string) bool {
	if r.Shard.OriginStart == "" || !mirror.ValidNumber(text) || mirror.CompareNumbers(text, r.Shard.OriginStart) < 0 {
		return false
	}
	if aboveForeign(r, text, r.Stream.Settings().Mirror.State != mirror.Copying) {
		return false
	}
	seq, own := ownForm(r, text)
	if !own {
		return true
	}
	// Foreign numbers stay below the own ones in older formats, and a promotion lifts the shown ones above them.
	set := r.Stream.Settings()
	lifted := set.Mirror.State != mirror.Copying && !isBare(seq) && text == set.NumberPrefix+seq.String()
	return !lifted && svc.meta.Topology().Version >= metadata.VersionStrictAuth
}

// aboveForeign reports whether a number is in the range that a promotion has set aside for the stream's own. If
// it is not one of them, it is another stream's. promoted says that this stream or its source has been promoted.
func aboveForeign(r shardgroup.ShardRef, text string, promoted bool) bool {
	set, start := r.Stream.Settings(), stream.StartingSequence(r.Shard.CreatedSec, r.Shard.ID.Index).String()
	if set.NumberPrefix != "" {
		return mirror.CompareNumbers(text, set.NumberPrefix+strings.Repeat("0", len(start))) >= 0
	}
	// An older format promotes without a prefix, so records that were never copied can be above the start.
	margin, _ := mirror.PrefixAbove(r.Shard.OriginStart)
	return promoted && mirror.CompareNumbers(text, margin+start) >= 0
}

// numberCall asks the group that has a shard's oldest records for the position of a number that may be foreign.
type numberCall struct {
	Group  uint32         `json:"Group"`
	Shard  stream.ShardID `json:"Shard"`
	Number string         `json:"Number"`
	After  bool           `json:"After"`
}

var callNumber = cluster.Call[numberCall, stream.Position]{Name: "shard.number", Idempotent: true}

func (svc *Service) foreignPosition(ctx context.Context, r shardgroup.ShardRef, from stream.From) (stream.Position, error) {
	c := numberCall{r.Shard.GroupAt(1), r.Shard.ID, from.Sequence, from.Kind == stream.AfterSequence}
	if c.Number == r.Shard.OriginStart && !c.After {
		return 1, nil
	}
	return cluster.AtLeader(ctx, svc.cluster, c.Group, callNumber, c)
}

func (svc *Service) handleNumber(ctx context.Context, c numberCall) (stream.Position, error) {
	r, err := svc.groups.ShardByID(ctx, c.Shard)
	if err != nil {
		return 0, err
	}
	for deadline := time.Now().Add(numberWait); ; retry.Sleep(ctx, copyPollInterval) {
		g, err := svc.ledGroup(c.Group)
		if err != nil {
			return 0, err
		}
		completeMs, _ := svc.views.CompleteMs(g.Machine, c.Shard)
		st, err := svc.confirmedState(ctx, r, g)
		if err != nil {
			return 0, err
		}
		view := svc.views.Of(g, &st)
		seek := func(number string, after bool) (stream.Position, error) {
			return view.SeekNumber(ctx, number, after, st.HorizonMs(g.Coalescer.ExpiryMs()))
		}
		if seq, ok := ownForm(r, c.Number); ok {
			switch own, err := svc.isOwn(ctx, r, &st, seek, c.Number, seq); {
			case err != nil:
				return 0, err
			case own && seq.Shard != c.Shard.Index:
				return 0, errOtherShard(r, seq)
			case own:
				return ownPosition(seq, c.After), nil
			}
		} else if followsPromotion(&st) && aboveForeign(r, c.Number, true) {
			return 0, stream.Errorf(stream.CodeInvalidArgument, "StartingSequenceNumber %s used on shard %s is invalid because it did not come from this stream.", c.Number, c.Shard.Name())
		}
		if !beyondCopy(r, &st, c.Number) {
			return seek(c.Number, c.After)
		}
		// The number may belong to a record that is still to be copied, or to no record. The source had issued it
		// when it was first asked for, so no record up to it is missing once the copy is complete until then.
		nowMs := g.Coalescer.NowMs()
		behindMs := svc.asked.firstMs(c, nowMs) - completeMs
		if behindMs <= 0 {
			return seek(c.Number, c.After)
		}
		if behindMs > 2*numberWait.Milliseconds() || ctx.Err() != nil || time.Now().After(deadline) {
			return 0, errNotCopied(r, "sequence number "+c.Number)
		}
	}
}

// beyondCopy reports whether a mirror may yet copy a record with a foreign number, or with a smaller one.
func beyondCopy(r shardgroup.ShardRef, st *shardlog.ShardState, number string) bool {
	return st.Mirror.Copying() && st.Phase != shardlog.Closed && !followsPromotion(st) &&
		number != r.Shard.OriginStart && mirror.CompareNumbers(number, st.Mirror.Get().Last.Number) > 0
}

// followsPromotion reports whether a copy has come to the records that were put after the foreign ones.
func followsPromotion(st *shardlog.ShardState) bool {
	last := st.Mirror.Get().Last
	return last.Number == "" && last.Position != 0
}

// isOwn decides who has issued a number in the form of the stream's own, which the source is free to use too.
func (svc *Service) isOwn(
	ctx context.Context, r shardgroup.ShardRef, st *shardlog.ShardState, seek func(string, bool) (stream.Position, error), number string, seq stream.Sequence,
) (bool, error) {
	if number == r.Shard.OriginStart || number == r.Shard.OriginEnd {
		return false, nil
	}
	copies := st.Mirror.Get()
	foreign := copies.Oldest().Last.Number // empty if records of a promoted source follow it
	if mirror.CompareNumbers(number, foreign) <= 0 || foreign == "" {
		at, err := seek(number, false)
		if err != nil {
			return false, err
		}
		if after, err := seek(number, true); err != nil || at < after { // a copied record has the number
			return false, err
		}
	}
	ofNoRecord := seq == seq.Gap() || seq.ArrivedSec == 0 || seq.Position == 0 || seq.Position == stream.MaxPosition
	if ofNoRecord || seq.Shard != r.Shard.ID.Index {
		return true, nil
	}
	ahead := seq.Position > st.Total().LastPosition && st.Mirror.Copying()
	if ahead && followsPromotion(st) {
		return true, nil
	}
	if mirror.CompareNumbers(foreign, stream.Sequence{CreatedSec: seq.CreatedSec, Shard: seq.Shard}.String()) < 0 { // the source has not come this far
		return !ahead, nil
	}
	if oldest, err := seek("0", false); err != nil || seq.Position < oldest {
		return true, err
	}
	p, err := svc.read(ctx, r, ReadRequest{From: seq.Position, MaxRecords: 1, MaxBytes: 1})
	return len(p.Blocks) > 0 && p.Blocks[0].First == seq.Position && p.ArrivedMs/1000 == seq.ArrivedSec, err
}

// askedNumbers remembers when readers first asked for numbers beyond a copy. Forgetting one only delays a reader.
type askedNumbers struct {
	mu sync.Mutex
	ms map[numberCall]int64
}

func (a *askedNumbers) firstMs(c numberCall, nowMs int64) int64 {
	c.After = false
	a.mu.Lock()
	defer a.mu.Unlock()
	if ms, ok := a.ms[c]; ok {
		return ms
	}
	if a.ms == nil || len(a.ms) == maxAskedNumbers {
		a.ms = map[numberCall]int64{}
	}
	a.ms[c] = nowMs
	return nowMs
}

// promotedInfo describes a shard that is known to be no copy any more. Its group can learn of a promotion before
// this node's metadata does, which then lacks the prefix of the new records' numbers.
func (svc *Service) promotedInfo(ctx context.Context, r shardgroup.ShardRef) (stream.ShardInfo, error) {
	outdated := func() bool { return r.Shard.OriginStart != "" && r.Stream.Settings().Mirror.State == mirror.Copying }
	if outdated() {
		r = svc.groups.Current(r)
	}
	if outdated() {
		if err := svc.cluster.ReadBarrier(ctx); err != nil {
			return stream.ShardInfo{}, err
		}
		r = svc.groups.Current(r)
	}
	return shardgroup.ShardInfo(r.Stream, r.Shard), nil
}
