package raftlog

import (
	"fmt"
	"maps"
	"slices"
	"sort"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/runnel-io/runnel/raftlog/internal/history"
	"github.com/runnel-io/runnel/raftlog/snapshot"
)

// This file keeps a replica's history.Record up to date. rollback.go uses the record to find a replica
// that has lost acknowledged entries, and divergence.go to find a leader that lacks committed ones.

const (
	// recordEvery is how often the record is updated and, if it has changed, written.
	recordEvery = time.Second
	// maxBoundaries covers 32 changes of term.
	maxBoundaries = 64
)

// monitor is safe for concurrent use. The methods that the transport and the inbox call accept a nil
// monitor, which checks nothing.
type monitor struct {
	g    *Group
	send raft.Transport
	owed uint64 // the index at which an erased log ended

	exchanges  chan raft.RPC // from other nodes, for run
	wake       chan struct{} // asks run to write the record now
	introduced chan struct{} // closed once the other voters have had time to show a rollback
	stop       chan struct{}
	tasks      sync.WaitGroup

	diverged atomic.Bool // record.State is history.Diverged

	mu       sync.Mutex // never held across I/O
	record   history.Record
	dirty    bool                     // the record differs from its row
	urgent   bool                     // and must be synced
	stored   map[string]history.Place // the last entry that each follower has accepted from this node
	logEnds  map[string]history.Place // by each node's latest evidence since the replica opened
	caughtUp time.Time                // when the state last left history.RolledBack
}

func newMonitor(g *Group, record history.Record) *monitor {
	m := &monitor{
		g: g, record: record, stored: map[string]history.Place{}, logEnds: map[string]history.Place{},
		exchanges: make(chan raft.RPC, 16), wake: make(chan struct{}, 1), introduced: make(chan struct{}), stop: make(chan struct{}),
	}
	m.diverged.Store(record.State == history.Diverged)
	return m
}

// start begins the background work, once the library runs.
func (m *monitor) start() {
	m.tasks.Go(m.run)
	m.tasks.Go(m.introduce)
}

// close writes the record for the last time. The transport must be closed, and the log still open.
func (m *monitor) close() {
	close(m.stop)
	m.tasks.Wait()
	if m.g.host.failed.Load() == nil {
		m.update()
		m.save()
	}
}

func (m *monitor) run() {
	tick := time.NewTicker(recordEvery)
	defer tick.Stop()
	for {
		select {
		case <-m.stop:
			return
		case rpc := <-m.exchanges:
			m.answer(rpc)
		case <-m.wake:
			m.save()
		case <-tick.C:
			m.update()
			m.save()
		}
	}
}

// save writes the record if it has changed. Only a change of state is synced: an older record shows
// less, but nothing false.
func (m *monitor) save() {
	m.mu.Lock()
	if !m.dirty {
		m.mu.Unlock()
		return
	}
	record, urgent := m.record, m.urgent
	record.Acknowledged, record.Boundaries = maps.Clone(record.Acknowledged), slices.Clone(record.Boundaries)
	m.dirty, m.urgent = false, false
	m.mu.Unlock()

	b := m.g.host.cfg.Store.NewBatch()
	defer b.Close()
	history.Put(b, m.g.id, record)
	if err := b.Commit(urgent); err != nil { // the store reports its own failure
		m.g.log.Warn("cannot store the replica's history", "error", err)
	}
}

// setState changes the state and has it synced. m.mu must be held.
func (m *monitor) setState(state history.State) {
	m.record.State, m.dirty, m.urgent = state, true, true
	select {
	case m.wake <- struct{}{}:
	default:
	}
}

// accepted notes that a follower has stored the log up to the end of a request, which is no heartbeat.
func (m *monitor) accepted(follower string, a *raft.AppendEntriesRequest) {
	if m == nil {
		return
	}
	end := history.Place{Index: a.PrevLogEntry, Term: a.PrevLogTerm}
	if n := len(a.Entries); n > 0 {
		end = history.Place{Index: a.Entries[n-1].Index, Term: a.Entries[n-1].Term}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.stored[follower] = end
	m.noteLeader(m.record.Node, a.Term)
}

// acknowledge raises what a node is known to have had. m.mu must be held.
func (m *monitor) acknowledge(node string, p history.Place) {
	if p.Index <= m.record.Acknowledged[node].Index {
		return
	}
	if m.record.Acknowledged == nil {
		m.record.Acknowledged = map[string]history.Place{}
	}
	m.record.Acknowledged[node], m.dirty = p, true
}

// noteLeader records the leader of a term, unless one is known. m.mu must be held.
func (m *monitor) noteLeader(node string, term uint64) {
	if term > m.record.LeaderTerm {
		m.record.Leader, m.record.LeaderTerm, m.dirty = node, term, true
	}
}

// termAt returns the term of an entry, or 0 if this replica no longer has it or cannot read it.
func (m *monitor) termAt(index uint64) uint64 {
	if term, ok, _ := m.g.logs.TermAt(index); ok { // damage is reported by the reads that need the entry
		return term
	}
	if latest := m.g.snaps.Latest(); latest.Index == index {
		return latest.Term
	}
	return 0
}

// commitIndex returns the index up to which the running replica knows a majority to have its log on disk.
func (m *monitor) commitIndex() uint64 {
	return max(m.g.Applied(), m.g.logs.Synced(m.g.Committed()))
}

// committed returns the latest entry that is known to be committed, also from before a restart.
func (m *monitor) committed() history.Place {
	m.mu.Lock()
	known := m.record.Committed
	m.mu.Unlock()
	if index := m.commitIndex(); index > known.Index {
		if term := m.termAt(index); term != 0 {
			return history.Place{Index: index, Term: term}
		}
	}
	return known
}

// update brings the record up to date. Only run and close call it.
func (m *monitor) update() {
	m.countStored()
	now := m.committed()
	m.mu.Lock()
	before := m.record.Committed
	m.mu.Unlock()
	boundaries := m.boundaries(before, now)
	members := m.g.Members()

	m.mu.Lock()
	defer m.mu.Unlock()
	if now != before {
		all := append(m.record.Boundaries, boundaries...)
		m.record.Committed, m.record.Boundaries, m.dirty = now, all[max(0, len(all)-maxBoundaries):], true
	}
	if m.record.State == history.Intact && len(members) > 0 { // a replica that catches up passes through old memberships
		maps.DeleteFunc(m.record.Acknowledged, func(node string, _ history.Place) bool {
			return !slices.ContainsFunc(members, func(member Member) bool { return member.Node == node })
		})
	}
	m.checkCaughtUp(now)
}

// countStored counts as acknowledged what followers have stored, as far as it is committed by now. An
// entry that this log still has proves that the follower's log matched up to it, whoever leads today.
func (m *monitor) countStored() {
	commit := m.commitIndex()
	m.mu.Lock()
	stored := maps.Clone(m.stored)
	m.mu.Unlock()
	for _, node := range slices.Sorted(maps.Keys(stored)) {
		end := stored[node]
		matches := m.termAt(end.Index) == end.Term
		m.mu.Lock()
		if m.stored[node] == end {
			if matches {
				m.acknowledge(node, history.Place{Index: min(end.Index, commit), Term: end.Term})
			}
			if !matches || end.Index <= commit {
				delete(m.stored, node)
			}
		}
		m.mu.Unlock()
	}
}

// boundaries returns the entries on both sides of each change of term between two committed entries,
// as far as the log still has them.
func (m *monitor) boundaries(from, to history.Place) (found []history.Boundary) {
	for to.Term > from.Term && to.Index > from.Index && len(found) < maxBoundaries {
		earlier := sort.Search(int(to.Index-from.Index-1), func(i int) bool { return m.termAt(from.Index+1+uint64(i)) == to.Term })
		first := from.Index + 1 + uint64(earlier)
		start := history.Boundary{Place: history.Place{Index: first, Term: to.Term}}
		var e raft.Log
		if m.termAt(first) == to.Term && m.g.logs.Outline(first, &e) == nil && !e.AppendedAt.IsZero() {
			start.AppendedNs = e.AppendedAt.UnixNano()
		}
		found = append(found, start)
		if to = (history.Place{Index: first - 1, Term: m.termAt(first - 1)}); to.Term != 0 {
			found = append(found, history.Boundary{Place: to})
		}
	}
	slices.Reverse(found)
	return found
}

// loadHistory creates the group's monitor. It fails for a data group that has diverged.
func (g *Group) loadHistory() error {
	if g.host.cfg.Transport == nil {
		return nil
	}
	record, err := history.Load(g.host.cfg.Store, g.id, g.host.cfg.NodeID)
	if err != nil {
		return err
	}
	// An older release erases a replica without knowing the record, whose verdict is then about another log.
	erased, err := snapshot.LoadErased(g.host.cfg.Store, g.id)
	if err != nil {
		return err
	}
	if record.State == history.Diverged && record.LastErased != erased.Index {
		record = history.Record{Node: record.Node, State: history.Erased}
	}
	record.LastErased = erased.Index
	g.monitor = newMonitor(g, record)
	if record.State == history.Diverged && g.id != MetadataGroup {
		return fmt.Errorf("%w: %s", errDiverged, record.Reason)
	}
	return nil
}

// dropIfStale empties a record that does not fit the log. An older release, which does not know the
// row, may have erased the replica since.
func (m *monitor) dropIfStale() {
	last, _ := m.g.logs.LastIndex()
	c := m.record.Committed
	if term := m.termAt(c.Index); c.Index > max(last, m.g.settled()) || term != 0 && term != c.Term {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.record, m.dirty = history.Record{Node: m.record.Node, State: history.Erased, LastErased: m.record.LastErased}, true
		m.diverged.Store(false)
	}
}
