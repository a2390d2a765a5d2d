package fetch

// This file detects that a single node, or a whole cluster, has started from an older copy of its disk. No peer has newer
// data then, so the only evidence is a reader's sequence number, which contains a position and an arrival time. Arrival times
// never decrease within a shard. If a record that arrived later has that position or a lower one, a position was issued twice.
//
// A restore and a recovery continue above every position of the lost cluster, so they do not look like this. A reader
// can make up a number that does. The number is therefore still served, and the alarm is not critical.

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/stream"
)

const (
	// reuseAlarmMs is how long the alarm outlasts the last reader that raised it.
	reuseAlarmMs = 60 * 60 * 1000
	// maxReuseAlarms bounds the streams that are reported. A rollback concerns all of them alike.
	maxReuseAlarms = 100
	// reuseSearchTime is how long the check may delay a reader, as it would while tiered storage is unavailable.
	reuseSearchTime = time.Second
)

// reuseAlarms holds the streams whose readers have started from a reused position.
type reuseAlarms struct {
	startedSec int64 // when this node started

	mu       sync.Mutex
	byStream map[string]reuseAlarm
}

type reuseAlarm struct {
	condition health.Condition
	raisedMs  int64
}

// checkReuse raises an alarm if a reader that starts from one of the shard's own numbers skips later records. g is the
// shard's head, which this node leads, or nil.
func (svc *Service) checkReuse(ctx context.Context, r shardgroup.ShardRef, g *shardgroup.Group, seq stream.Sequence) {
	// The Spark connector makes its numbers from a position and the shard's starting number.
	hasArrival := seq.ArrivedSec > seq.CreatedSec && seq.Position != stream.MaxPosition
	// Going back to a copy takes a restart, so most numbers need no search.
	if g == nil || !hasArrival || seq.ArrivedSec >= svc.reused.startedSec || !svc.isReused(ctx, r, g, seq) {
		return
	}
	arrived := time.Unix(seq.ArrivedSec, 0).UTC().Format(time.RFC3339)
	c := health.Condition{
		Kind: health.SequenceReused, Subject: r.Stream.Name,
		Message: fmt.Sprintf("a reader of %s in stream %s has resumed from a record of %s that the shard does not have, and skips later records: "+
			"either the data directory is an older copy, which has lost records, or the reader has made up the sequence number", r.Shard.ID.Name(), r.Stream.Name, arrived),
		Remedy: "If the data directory is a copy, restart the readers of all streams with AT_TIMESTAMP from the time when it was made.",
	}
	if svc.reused.raise(c, svc.cluster.NowMs()) {
		svc.cluster.Logger().Warn(c.Message, "sequence", seq.String())
	}
}

// isReused reports whether a record that arrived after seq's second has a position up to seq's, or can still get one.
// It returns false if the shard cannot be searched.
func (svc *Service) isReused(ctx context.Context, r shardgroup.ShardRef, g *shardgroup.Group, seq stream.Sequence) bool {
	st, err := svc.state(r, g)
	if err != nil || st.Mirror != nil || r.Stream.Settings().Mirror.Copied() { // a copy's positions are its source's
		return false
	}
	if _, err := pieceAt(r, g.ID, &st, shardgroup.Head); err != nil {
		return false
	}
	laterMs := max((seq.ArrivedSec+1)*1000, st.HorizonMs(g.Coalescer.ExpiryMs()))
	if st.Total().LastArrivalMs < laterMs {
		return seq.Position > st.Total().LastPosition && seq.Position >= g.Machine.NextPosition()
	}
	ctx, cancel := context.WithTimeout(ctx, reuseSearchTime)
	defer cancel()
	later, err := svc.seekTime(ctx, g, st, laterMs)
	return err == nil && later <= seq.Position
}

// raise reports whether the alarm is new.
func (a *reuseAlarms) raise(c health.Condition, nowMs int64) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.forgetEnded(nowMs)
	_, raised := a.byStream[c.Subject]
	if !raised && len(a.byStream) == maxReuseAlarms {
		return false
	}
	a.byStream[c.Subject] = reuseAlarm{c, nowMs}
	return !raised
}

func (a *reuseAlarms) forgetEnded(nowMs int64) {
	maps.DeleteFunc(a.byStream, func(_ string, alarm reuseAlarm) bool { return nowMs-alarm.raisedMs >= reuseAlarmMs })
}

// reuseConditions is a health.Source.
func (svc *Service) reuseConditions() (all []health.Condition) {
	a := &svc.reused
	a.mu.Lock()
	defer a.mu.Unlock()
	a.forgetEnded(svc.cluster.NowMs())
	for _, alarm := range a.byStream {
		all = append(all, alarm.condition)
	}
	return all
}
