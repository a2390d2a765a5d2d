package poller

import "time"

// idleCheckpointInterval is how often a lane without records stores that it is up to date, so that a
// quiet shard is not taken for one whose records have expired. Retention lasts at least a day.
const idleCheckpointInterval = time.Hour

// checkRetention reports a gap if a load has skipped positions that retention may have emptied.
// Positions are shared with other shards, so the number of lost records is unknown. Early expiry is
// left to the broker to report: its horizon soon passes the sinceMs of a lane that is merely idle.
func (l *lane) checkRetention(end reach) {
	s, ok := l.env.Broker.Cluster().Metadata().StreamByID(l.id.Stream)
	if !ok || end.first <= l.next {
		return
	}
	nowMs := l.env.Now().UnixMilli()
	if l.attempted == l.next || l.sinceMs > 0 && l.sinceMs < s.HorizonMs(nowMs) {
		l.counters.gaps.Add(1)
		l.warn("an event source mapping fell behind the stream's retention period", "shard", l.lease.Shard)
		l.update(func() { l.note.GapMs = nowMs })
	}
}

// setSince records that none of the lane's unfinished records arrived before a time.
func (l *lane) setSince(ms int64) {
	if ms != l.sinceMs {
		l.sinceMs = ms
		l.update(func() { l.since[l.index] = ms })
	}
}
