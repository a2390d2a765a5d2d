package delivery

import "time"

// The buffer interval of a batch starts when its first record is read, so that a backlog is cut into full
// batches. Only the last batch of a backlog stays partly empty. Its records have already waited in the
// stream, so once the reader has caught up, its interval counts from their arrival instead.

// lagReporter is a Reader that knows how far behind it is.
type lagReporter interface {
	// MillisBehind is client.Batch.MillisBehind for the last call of Next.
	MillisBehind() int64
}

// backlog follows a reader from when it falls behind until it has caught up.
type backlog struct {
	behind bool
	// epoch is the local time at which the shard's clock read 0, or later. Comparing arrival times with the
	// local clock would make a node whose clock is ahead write tiny objects. It is zero without a backlog.
	epoch time.Time
}

func (b *backlog) observe(r *read) {
	if b.behind = r.behindMs > 0; !b.behind || len(r.records) == 0 {
		return
	}
	shardNowMs := r.records[len(r.records)-1].ArrivedMs + r.behindMs
	if epoch := time.Now().Add(-time.Duration(shardNowMs) * time.Millisecond); b.epoch.IsZero() || epoch.Before(b.epoch) {
		b.epoch = epoch
	}
}

// endBacklog shortens the wait of the next batch if that holds the end of a backlog.
func (p *pass) endBacklog(interval time.Duration) {
	if p.backlog.epoch.IsZero() || p.backlog.behind || len(p.waiting) > 0 {
		return
	}
	if p.until == 0 && len(p.next.records) > 0 {
		arrived := p.backlog.epoch.Add(time.Duration(p.next.records[0].ArrivedMs) * time.Millisecond)
		if due := arrived.Add(interval); due.Before(p.next.deadline) {
			p.next.deadline = due
			p.timer.Reset(time.Until(due))
		}
	}
	p.backlog = backlog{}
}
