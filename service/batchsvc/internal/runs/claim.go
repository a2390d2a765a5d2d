package runs

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/runnel-io/runnel/internal/lib/sorting"
	"github.com/runnel-io/runnel/service/internal/jobs"
	"github.com/runnel-io/runnel/service/internal/restorehold"
)

// Size ranks the runs that share a node's process pool.
type Size int

// The sizes of runs.
const (
	Small Size = iota + 1
	Large
)

// maxOvertaken is how long a large run waits before nodes make room for it.
const maxOvertaken = time.Minute

// due returns the runs that lack only a node, and when the next will be due. Accounts with fewer running
// runs come first, so that one account's backlog does not hold up the others.
func (s *Scheduler) due() (due []*ticket, next time.Time) {
	cluster, now, running := restorehold.Cluster(s.env), s.env.Now(), map[string]int{}
	for _, t := range s.tickets.Cached().All {
		switch at := time.UnixMilli(t.DueMs); {
		case t.Claim != "":
			running[t.Realm.Account]++
		case t.Blocked || t.Cluster != cluster || s.executors[t.Kind].Execute == nil:
		case !at.After(now):
			due = append(due, t)
		case next.IsZero() || at.Before(next):
			next = at
		}
	}
	sorting.Stable(due, func(a, b *ticket) int {
		return cmp.Or(cmp.Compare(running[a.Realm.Account], running[b.Realm.Account]), cmp.Compare(a.DueMs, b.DueMs))
	})
	return due, next
}

// claimDue starts the runs that this node has capacity for, and returns when to look again.
func (s *Scheduler) claimDue(ctx context.Context, launcher *jobs.Launcher) (next time.Time, err error) {
	due, next := s.due()
	full, makingRoom := map[[2]string]bool{}, false
	for _, t := range due {
		class := [2]string{t.Kind, t.Needs}
		if full[class] {
			continue
		}
		release, ok := func() {}, launcher.Admitted() < maxRunning && (!makingRoom || s.size(t) == 0)
		if reserve := s.executors[t.Kind].Reserve; ok && reserve != nil {
			release, ok = reserve(t.Needs)
		}
		if !ok {
			full[class], makingRoom, next = true, makingRoom || s.starves(t), s.env.Now().Add(retryPause)
			continue
		}
		e, queued := &execution{s: s, ticket: *t, release: release}, false
		err = cmp.Or(launcher.Launch(e, func() (_ bool, err error) {
			queued, err = e.claim(ctx)
			return queued, err
		}), err)
		if !queued {
			release()
		}
	}
	return next, err
}

// starves reports whether small runs could keep a run off this node forever. They cannot while a large
// run is here, because its end makes enough room.
func (s *Scheduler) starves(t *ticket) bool {
	return s.waited(t) > maxOvertaken && s.size(t) == Large &&
		!slices.ContainsFunc(s.tickets.Cached().All, func(other *ticket) bool { return other.Node == s.env.NodeID && s.size(other) == Large })
}

func (s *Scheduler) waited(t *ticket) time.Duration { return s.env.Now().Sub(time.UnixMilli(t.DueMs)) }

func (s *Scheduler) size(t *ticket) Size {
	if size := s.executors[t.Kind].Size; size != nil {
		return size(t.Needs)
	}
	return 0
}
