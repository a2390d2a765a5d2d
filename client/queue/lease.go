package queue

import (
	"context"
	"sync"
	"time"

	"github.com/runnel-io/runnel/internal/lib/planted"
)

// job is a record that the worker has received.
type job struct {
	record     Record
	ctx        context.Context
	cancel     context.CancelCauseFunc
	visibility time.Duration
	// confirmed is nil unless the record's timeout may have been far advanced when it arrived. It is then
	// closed by the first extension, and the handler must wait for that.
	confirmed chan struct{}

	// leases.mu guards the rest.
	extended time.Time   // the record's visibility timeout last began at this time or later
	lapse    *time.Timer // cancels ctx before that timeout ends
	since    time.Time   // when the job arrived or, later, when a handler took it
	started  bool
}

// validFor returns how long after the start of its visibility timeout the job may be worked on. The
// margin allows for clocks that run at different rates, and for the handler to notice.
func (j *job) validFor() time.Duration { return j.visibility - j.visibility/10 }

// due reports whether a third of the visibility timeout may have passed. The rest of it leaves time
// for retries during a leader change.
func (j *job) due(now time.Time) bool { return now.Sub(j.extended) >= j.visibility/3 }

// leases tracks how long the worker's records are certain to stay hidden, and cancels a job before
// that time ends. It uses the worker's own clock only, so it also works in a partition. It is safe for
// concurrent use.
type leases struct {
	timeout time.Duration // see WithTimeout
	urgent  chan struct{} // signals that a handler needs an extension before it can start

	mu         sync.Mutex
	held       map[*job]struct{} // the jobs that have no result yet
	visibility time.Duration     // of the latest job
	slowUntil  time.Time         // see bound
}

func newLeases(timeout time.Duration) *leases {
	return &leases{timeout: timeout, urgent: make(chan struct{}, 1), held: map[*job]struct{}{}}
}

// add holds a job that has just arrived, and whose visibility timeout did not begin before earliest.
func (l *leases) add(j *job, earliest time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	j.since, j.extended, l.visibility = time.Now(), earliest, j.visibility
	left := j.validFor()
	if j.due(j.since) {
		j.confirmed = make(chan struct{})
		signal(l.urgent)
	} else {
		left -= j.since.Sub(earliest)
	}
	j.lapse = time.AfterFunc(left, func() {
		if !planted.On(planted.WorkerOutlivesLease) {
			j.cancel(ErrLost)
		}
	})
	l.held[j] = struct{}{}
}

// start reports whether a handler may begin a job. It may first have to wait for an extension.
func (l *leases) start(j *job, stopping <-chan struct{}) bool {
	l.mu.Lock()
	j.since, j.started = time.Now(), true
	l.mu.Unlock()
	if j.confirmed != nil {
		select {
		case <-j.confirmed:
		case <-j.ctx.Done():
		case <-stopping:
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	j.since = time.Now()
	// After a pause of the process, this goroutine may run before the timer does.
	return !closed(stopping) && j.ctx.Err() == nil && j.since.Sub(j.extended) < j.validFor()
}

// renew records the success of an extension that was first sent at the given time.
func (l *leases) renew(j *job, sent time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if time.Since(sent) > l.silenceTimeout() {
		l.slowUntil = time.Now().Add(5 * l.visibility)
	}
	if _, held := l.held[j]; !held {
		return
	}
	j.extended = sent
	j.lapse.Reset(j.validFor() - time.Since(sent))
	if j.confirmed != nil && !closed(j.confirmed) {
		close(j.confirmed)
	}
}

// end cancels a job and stops holding it. It reports whether the job was still held, so that exactly
// one caller decides its result.
func (l *leases) end(j *job, cause error) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.endLocked(j, cause)
}

func (l *leases) endLocked(j *job, cause error) bool {
	_, held := l.held[j]
	delete(l.held, j)
	j.lapse.Stop()
	j.cancel(cause)
	return held
}

// silenceTimeout is how long a call may usually take before its node counts as silent. l.mu is held.
func (l *leases) silenceTimeout() time.Duration { return max(l.visibility/5, time.Second) }

// bound limits a round of calls while jobs are held, so that a silent node leaves time to extend them
// through another. The cluster may only be slow, so the limit doubles with each failure. After a slow
// extension, the limit is raised for a while to half the visibility timeout; slower calls cannot keep a job.
func (l *leases) bound(ctx context.Context, failures int) (context.Context, context.CancelFunc) {
	const usualTimeout = 10 * time.Second // of the client's attempts
	l.mu.Lock()
	defer l.mu.Unlock()
	limit := l.silenceTimeout()
	if time.Now().Before(l.slowUntil) {
		limit = max(limit, l.visibility/2)
	}
	limit <<= min(failures, 4)
	if len(l.held) == 0 || limit >= usualTimeout {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, limit)
}

// appendDue appends the extensions that are due, and the releases of jobs that no handler has taken
// within the timeout.
func (l *leases) appendDue(batch []settlement) []settlement {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	for j := range l.held {
		switch timedOut := l.timeout > 0 && now.Sub(j.since) >= l.timeout; {
		case !j.started && (timedOut || j.ctx.Err() != nil):
			l.endLocked(j, nil)
			batch = append(batch, settlement{job: j, action: release})
		case timedOut && (j.confirmed == nil || closed(j.confirmed)): // a stuck handler must not keep its record
		case planted.On(planted.WorkerNeverExtends) && j.started && (j.confirmed == nil || closed(j.confirmed)):
		case j.due(now):
			batch = append(batch, settlement{j, hide(j.visibility), true})
		}
	}
	return batch
}
