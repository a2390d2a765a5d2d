package coalesce

import "time"

// An entry costs the replicas as much CPU time as about a hundred records, whatever it holds, and larger
// entries compress better. So the proposer may linger: it lets batches wait for further calls.
//
// Lingering pays only if calls keep arriving meanwhile. Callers that each wait for their response stop arriving
// once all of them are queued, and every further moment lowers their rate. The proposer therefore judges each
// wait by when its last call came. After a wait in vain, lingering stops, and is tried again less and less often.
const (
	// maxLinger is the longest wait of any call.
	maxLinger = 30 * time.Millisecond
	// A call may wait lingerPerShard for each shard after its first. A call that spreads over many shards comes
	// from a producer that batches, and makes small blocks, for which the fixed costs weigh most.
	lingerPerShard = 1500 * time.Microsecond
	// Several records of at least largeCallBytes together may wait for lingerCommits mean commit times, which grow with the load.
	largeCallBytes = 16 << 10
	lingerCommits  = 3

	// Once callsForGap calls are queued, a silence of silentGaps mean gaps between them ends the wait.
	callsForGap = 4
	silentGaps  = 3

	// A wait is useful if a call came in its second half, in vain if all came in its first eighth, and otherwise
	// doubtful. Only doubtfulWaits of those in a row count as a wait in vain. With three random arrivals per wait, a
	// quarter of the waits have an empty second half by chance, and the growing pauses would cover much of the time.
	doubtfulWaits = 3

	// After waits in vain, the pauses are 0, firstPause, and then four times longer each, up to maxPause.
	firstPause = 100 * time.Millisecond
	maxPause   = 10 * time.Second

	// Lingering needs calls that overlap, which those of a lone caller never do. The proposer remembers an overlap
	// for companyLasts. Evenly spaced calls overlap only while one waits, so one of them is held each trialInterval.
	companyLasts  = 10 * time.Second
	trialInterval = time.Minute

	commitsAveraged = 8
)

// linger decides how long the queued calls wait. The coalescer's lock guards it.
type linger struct {
	meanCommit time.Duration

	// These describe the calls that arrived since the last entry. deadline is zero if there are none.
	first, last, deadline time.Time
	calls                 int
	held                  bool // an entry could have been proposed, but has waited

	company time.Time // until when calls are taken to overlap
	trial   time.Time // when the next call may be held to find that out
	resume  time.Time // the end of the pause
	pause   time.Duration
	doubts  int // doubtful waits in a row
}

// arrived notes a call whose batches have so many bytes. If others is set, some call is unanswered.
func (l *linger) arrived(now time.Time, bytes int64, batches []Batch, others bool) {
	allowed := time.Duration(len(batches)-1) * lingerPerShard
	if bytes >= largeCallBytes && (len(batches) > 1 || len(batches[0].Records) > 1) {
		allowed = max(allowed, lingerCommits*l.meanCommit)
	}
	due := now.Add(min(allowed, maxLinger))
	if l.deadline.IsZero() {
		l.first, l.deadline, l.calls = now, due, 0
	} else if due.Before(l.deadline) {
		l.deadline = due
	}
	switch {
	case others:
		l.company = now.Add(companyLasts)
	case now.After(l.company) && now.After(l.trial) && now.Sub(l.last) < due.Sub(now):
		l.company, l.trial = due, now.Add(trialInterval)
	}
	l.last, l.calls = now, l.calls+1
}

// hurry ends the wait, for a call that must not be held up.
func (l *linger) hurry(now time.Time) { l.first, l.last, l.deadline, l.held = now, now, now, false }

// remaining returns how much longer an entry that is not full should wait.
func (l *linger) remaining(now time.Time) time.Duration {
	wait := l.deadline.Sub(now)
	if l.calls >= callsForGap {
		meanGap := l.last.Sub(l.first) / time.Duration(l.calls-1)
		wait = min(wait, silentGaps*meanGap-now.Sub(l.last))
	}
	if wait <= 0 || now.Before(l.resume) || !now.Before(l.company) {
		return 0
	}
	l.held = true
	return wait
}

// proposed judges the wait that an entry has ended. Calls that did not fit into it keep the deadline.
func (l *linger) proposed(now time.Time, tookAll bool) {
	switch arriving, waited := l.last.Sub(l.first), now.Sub(l.first); {
	case !l.held:
	case arriving > waited/2:
		l.pause, l.doubts = 0, 0
	case arriving > waited/8 && l.doubts+1 < doubtfulWaits:
		l.doubts++
	default:
		l.resume, l.doubts = now.Add(l.pause), 0
		l.pause = min(max(4*l.pause, firstPause), maxPause)
	}
	if l.held = false; tookAll {
		l.deadline = time.Time{}
	}
}

func (l *linger) committed(took time.Duration) {
	l.meanCommit += (took - l.meanCommit) / commitsAveraged
}
