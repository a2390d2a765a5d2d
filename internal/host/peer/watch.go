package peer

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/runnel-io/runnel/internal/host/links"
	"github.com/runnel-io/runnel/internal/lib/planted"
)

const (
	// At each tick, a node checks its next peer in turn and at most maxSuspects links that are silent or
	// broken. Its traffic therefore does not depend on the size of the cluster.
	tickInterval = 500 * time.Millisecond
	maxSuspects  = 4
	// maxRelayTrials is how many relays one check tries at once.
	maxRelayTrials = 3
	// healProbes is how many probes in a row must succeed before calls leave a working relay.
	healProbes = 3
	// drainTime is how long calls in flight may continue on a relay that is no longer used. It must be short,
	// because Raft's streams stay there until then, and nothing probes that relay.
	drainTime = 2 * time.Second
	// confirmAfter is how long it takes all nodes to notice that one is down. See links.Link.Confirmed.
	confirmAfter = 10 * time.Second
	// alarmAfter is how long a link to a running node must be broken before it is listed. It outlasts the
	// reconnections after a restart.
	alarmAfter = 5 * time.Second
)

// Watched is what Watch reads and keeps current.
type Watched struct {
	// Members returns the IDs of all members, including this node, in order, and the metadata group's voters.
	Members func() (all, voters []string)
	Table   *links.Table
	Meter   *links.Meter
}

// linkHealth is what the watcher knows of a link. Peers.mu guards it.
type linkHealth struct {
	checking  bool
	checkedAt time.Time
	// unanswered and calls are route.unanswered and link.calls at the last tick.
	unanswered, calls uint64

	brokenAt time.Time // zero while the direct route works
	cause    string
	good     int // probes in a row that have succeeded since
	trials   int // relays that have been tried since
	// The peer was known to be running throughout this time, while the link was broken.
	aliveFrom, aliveUntil time.Time
}

type watcher struct {
	Watched
	*Peers
	tasks sync.WaitGroup
}

// Watch probes the links to the other members until ctx ends. It moves a link's calls to a relay while
// the direct route is broken, and shares what it finds through the table.
func (p *Peers) Watch(ctx context.Context, watched Watched) {
	w := &watcher{Watched: watched, Peers: p}
	defer w.tasks.Wait()
	w.updateMembers()
	p.watcher.Store(w)
	ticker := time.NewTicker(tickInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		members := w.updateMembers()
		for _, l := range w.due(members) {
			w.tasks.Go(func() { w.check(ctx, l, members) })
		}
		slow := w.Meter.Judge(time.Now())
		if slow && !w.Table.View().Rank(p.cfg.Node).Slow {
			p.cfg.Logger.Warn("this node is slow", "cause", w.Meter.Cause())
		}
		w.Table.Update(func(r *links.Report) { r.Slow = slow })
		w.report(members)
	}
}

func (w *watcher) updateMembers() []string {
	members, voters := w.Members()
	w.Table.SetMembers(w.cfg.Node, members, voters)
	return members
}

// due returns the links to check now, and marks them as being checked.
func (w *watcher) due(members []string) []*link {
	// Each node begins with its successor, so that the nodes do not all probe the same one.
	self, _ := slices.BinarySearch(members, w.cfg.Node)
	view, now := w.Table.View(), time.Now()
	accused := map[string]bool{} // what another node cannot reach is checked early
	for _, r := range view.Reports() {
		for _, l := range r.Broken {
			accused[l.To] = true
		}
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	var suspects, others []*link
	for i := range members {
		node := members[(self+i)%len(members)]
		if node == w.cfg.Node {
			continue
		}
		l := w.link(node)
		switch silent := l.tick(now, aliveWindow(members)); {
		case l.checking:
		case silent || !l.brokenAt.IsZero() || accused[node] && now.Sub(l.checkedAt) > confirmAfter/4:
			suspects = append(suspects, l)
		default:
			others = append(others, l)
		}
	}
	longestAgo := func(a, b *link) int { return a.checkedAt.Compare(b.checkedAt) }
	slices.SortStableFunc(suspects, longestAgo)
	due := suspects[:min(len(suspects), maxSuspects)]
	if len(others) > 0 {
		due = append(due, slices.MinFunc(others, longestAgo))
	}
	for _, l := range due {
		l.checking, l.checkedAt = true, now
	}
	return due
}

// aliveWindow is how long a running node can go without calling this one.
func aliveWindow(members []string) time.Duration {
	return time.Duration(len(members))*tickInterval + 3*probeTimeout
}

// tick notes the traffic since the last tick, and reports whether a request has gone unanswered throughout.
func (l *link) tick(now time.Time, window time.Duration) (silent bool) {
	if now.Sub(l.aliveUntil) > window {
		l.aliveFrom = time.Time{}
	}
	calls := l.callsIn.Load()
	if (calls != l.calls || l.relayed != nil) && !l.brokenAt.IsZero() {
		l.aliveFrom, l.aliveUntil = cmp.Or(l.aliveFrom, now), now
	}
	l.calls = calls
	if l.direct == nil {
		return false
	}
	before := l.unanswered
	l.unanswered = l.direct.unanswered()
	return before != 0 && before == l.unanswered
}

// check probes a link, and finds a relay for it if it is broken.
func (w *watcher) check(ctx context.Context, l *link, members []string) {
	defer w.locked(func() { l.checking = false })
	direct, err := w.direct(l.node)
	if err != nil {
		return // the address is unknown, or the node is shutting down
	}
	var broken bool
	var relayed *route
	w.locked(func() { broken, relayed = !l.brokenAt.IsZero(), l.relayed })
	if broken {
		err = w.probe(ctx, direct)
	} else {
		err = w.probeTwice(ctx, direct)
	}
	if ctx.Err() != nil {
		return
	}
	if err == nil {
		w.noteWorking(ctx, l)
	} else {
		w.noteBroken(l, cause(err))
		w.report(members)
		if relayed == nil || w.probeTwice(ctx, relayed) != nil {
			w.useRelay(ctx, l, w.findRelay(ctx, l, direct.addr, members))
		}
	}
	w.report(members)
}

func (w *watcher) noteBroken(l *link, cause string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if l.brokenAt.IsZero() {
		l.brokenAt, l.calls = time.Now(), l.callsIn.Load()
		w.cfg.Logger.Warn("cannot reach a node", "node", l.node, "address", l.direct.addr, "cause", cause)
	}
	l.cause, l.good = cause, 0
}

func (w *watcher) noteWorking(ctx context.Context, l *link) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if l.good++; l.brokenAt.IsZero() || l.relayed != nil && l.good < healProbes {
		return
	}
	w.cfg.Logger.Info("reached a node again", "node", l.node)
	w.retire(ctx, l.relayed, drainTime)
	l.relayed, l.brokenAt, l.aliveFrom, l.trials = nil, time.Time{}, time.Time{}, 0
}

// findRelay returns a working route through a third node, or nil. It skips the nodes that have reported
// that they cannot reach the target, so a node that is down soon causes no trials.
func (w *watcher) findRelay(ctx context.Context, l *link, addr string, members []string) *route {
	view := w.Table.View()
	relays := slices.DeleteFunc(slices.Clone(members), func(node string) bool {
		return node == w.cfg.Node || node == l.node || !view.Direct(w.cfg.Node, node) || !view.Direct(node, l.node)
	})
	if planted.On(planted.NoRelay) {
		relays = nil
	}
	count := min(len(relays), maxRelayTrials)
	// The offset spreads a node's tunnels, and the tunnels to a node, over the relays.
	first := slices.Index(members, w.cfg.Node) + slices.Index(members, l.node) + 1
	w.locked(func() { first, l.trials = first+l.trials, l.trials+count })
	trying, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan *route)
	for i := range count {
		go func() { results <- w.tryRelay(trying, relays[(first+i)%len(relays)], l.node, addr) }()
	}
	var found *route
	for range count {
		switch r := <-results; {
		case r == nil:
		case found == nil:
			found = r
			cancel()
		default:
			w.closeRoute(r)
		}
	}
	return found
}

func (w *watcher) tryRelay(ctx context.Context, relay, node, addr string) *route {
	r, err := w.newRoute(node, addr, relay, w.dialerThrough(relay, node))
	if err != nil {
		return nil
	}
	if w.probeTwice(ctx, r) != nil {
		w.closeRoute(r)
		return nil
	}
	return r
}

// useRelay replaces a link's relay. r is nil if there is none.
func (w *watcher) useRelay(ctx context.Context, l *link, r *route) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.retire(ctx, l.relayed, 0)
	if l.relayed = r; r != nil {
		w.cfg.Logger.Warn("calling a node through a relay", "node", l.node, "relay", r.via)
		// Streams and calls would otherwise wait on the dead connection until its keepalive fails.
		l.direct.sever()
	}
}

// retire ends a route after its calls have had some time to finish. r may be nil.
func (w *watcher) retire(ctx context.Context, r *route, drain time.Duration) {
	if r == nil {
		return
	}
	w.tasks.Go(func() {
		select {
		case <-time.After(drain):
		case <-ctx.Done():
		}
		w.closeRoute(r)
	})
}

// report writes this node's broken links into the table.
func (w *watcher) report(members []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	var broken []links.Link
	for _, node := range members {
		l := w.links[node]
		if l == nil || l.brokenAt.IsZero() {
			continue
		}
		entry := links.Link{To: node, Confirmed: !l.aliveFrom.IsZero() || time.Since(l.brokenAt) >= confirmAfter}
		if l.relayed != nil {
			entry.Via, entry.Confirmed = l.relayed.via, true
		}
		broken = append(broken, entry)
	}
	w.Table.Update(func(r *links.Report) { r.Broken = broken })
}

func (w *watcher) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}
