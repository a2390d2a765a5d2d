package poller

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/cluster"
)

// idleCheckpointInterval is how often a lane without records stores that it is up to date, so that a
// quiet shard is not taken for one whose records have expired. Retention lasts at least a day.
const idleCheckpointInterval = time.Hour

// checkRetention reports a gap if a load has skipped positions that retention may have emptied.
// Positions are shared with other shards, so the number of lost records is unknown. Early expiry is
// left to the broker to report: its horizon soon passes the sinceMs of a lane that is merely idle.
func (l *lane) checkRetention(end reach) error {
	s, ok := l.env.Broker.Cluster().Metadata().StreamByID(l.id.Stream)
	if !ok || end.first <= l.next {
		return nil
	}
	horizonMs := s.HorizonMs(l.env.Now().UnixMilli())
	gap := l.attempted == l.next || l.sinceMs > 0 && l.sinceMs < horizonMs
	if !gap && l.sinceMs == 0 && l.anchored { // the first load has no time to go by, so the broker searches
		ctx, cancel := context.WithTimeout(l.polling, cluster.OperationTimeout)
		defer cancel()
		part, err := l.env.Broker.ReadUnread(ctx, broker.Place{Shard: l.id, Next: l.next}, 0, 0, 1)
		if err != nil {
			return err
		}
		// The broker is also uncertain if only the records before a new mapping's start are gone.
		gap = part.Expired.Certain || part.Expired.Next != 0 && l.def.CreatedMs < horizonMs
	}
	if gap {
		l.reportGap(l.lease.Shard)
	}
	return nil
}

// reportGap reports that records of this shard, or of a parent, may have expired unprocessed.
func (s *shard) reportGap(name string) {
	s.counters.gaps.Add(1)
	s.warn("an event source mapping fell behind the stream's retention period", "shard", name)
	s.update(func() { s.note.GapMs = s.env.Now().UnixMilli() })
}

// setSince records that none of the lane's unfinished records arrived before a time.
func (l *lane) setSince(ms int64) {
	if ms != l.sinceMs {
		l.sinceMs = ms
		l.update(func() { l.since[l.index] = ms })
	}
}
