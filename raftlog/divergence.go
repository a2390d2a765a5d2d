package raftlog

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/runnel-io/runnel/internal/core/damage"
	"github.com/runnel-io/runnel/raftlog/internal/history"
	"github.com/runnel-io/runnel/storage"
)

// If no peer shows a rollback in time, the rolled-back replica and one that lags can elect a leader
// that lacks committed entries. The library would let that leader overwrite them on the replica that
// still has them. That replica leaves the group instead, and keeps its log for the operator.

// errDiverged matches storage.ErrCorrupt, so that a data group with this error is opened in quarantine.
var errDiverged = damage.Mark(errors.New("the replica has diverged from its group"), storage.ErrCorrupt)

// rejects checks a leader's request against the committed log. If the replica has diverged, it
// responds with an error and returns true.
func (m *monitor) rejects(rpc raft.RPC) bool {
	if m == nil {
		return false
	}
	switch c := rpc.Command.(type) {
	case *raft.AppendEntriesRequest:
		if c.PrevLogEntry > 0 || len(c.Entries) > 0 {
			m.checkAppend(c)
		}
	case *raft.InstallSnapshotRequest:
		m.checkEntry(string(c.ID), c.Term, history.Place{Index: c.LastLogIndex, Term: c.LastLogTerm})
	}
	if !m.diverged.Load() {
		return false
	}
	if rpc.Reader != nil {
		_, _ = io.Copy(io.Discard, rpc.Reader) // the sender waits until it is read
	}
	rpc.Respond(nil, errDiverged)
	return true
}

// checkAppend reads the log only for a request that overlaps committed entries, which is rare.
func (m *monitor) checkAppend(a *raft.AppendEntriesRequest) {
	m.mu.Lock()
	rival := a.Term == m.record.LeaderTerm && string(a.ID) != m.record.Leader
	if a.Term > m.record.LeaderTerm {
		m.noteLeader(string(a.ID), a.Term)
	}
	if !rival && a.Term == m.record.LeaderTerm { // a leader sends no commit index beyond its own disk
		m.acknowledge(m.record.Leader, history.Place{Index: a.LeaderCommitIndex, Term: a.Term})
	}
	first, recorded := m.record.Leader, m.record.Committed.Index
	m.mu.Unlock()

	// A replica that has forgotten its vote can elect a second leader in a term. The entries of the two
	// then differ although their indexes and terms match.
	if rival && m.committed().Term == a.Term {
		m.diverge(fmt.Sprintf("it holds entries that node %s committed in term %d, but node %s leads in the same term", first, a.Term, a.ID))
	}
	commit := max(recorded, m.g.Applied(), m.g.Committed())
	if n := uint64(len(a.Entries)); n > 0 && a.PrevLogEntry < commit {
		e := a.Entries[min(n, commit-a.PrevLogEntry)-1]
		m.checkEntry(string(a.ID), a.Term, history.Place{Index: e.Index, Term: e.Term})
	}
}

// checkEntry compares an entry of a leader's log with the committed entries here.
func (m *monitor) checkEntry(leader string, term uint64, theirs history.Place) {
	committed := m.committed()
	if term < m.g.logs.Term() { // read second: a deposed leader may lack what was committed after its term
		return
	}
	if theirs.Index <= committed.Index {
		m.compare(leader, committed, theirs)
	}
}

// checkBoundaries compares committed entries of a leader's log with those here. A snapshot replaces
// the whole log, and would otherwise hide a difference.
func (m *monitor) checkBoundaries(leader string, boundaries []history.Boundary) {
	committed := m.committed()
	m.mu.Lock()
	own := slices.Clone(m.record.Boundaries)
	m.mu.Unlock()
	for _, theirs := range boundaries {
		m.compare(leader, committed, theirs.Place)
		if slices.ContainsFunc(own, func(b history.Boundary) bool {
			return b.Place == theirs.Place && b.AppendedNs != theirs.AppendedNs && b.AppendedNs != 0 && theirs.AppendedNs != 0
		}) {
			m.diverge(fmt.Sprintf("it holds committed entries up to %d that the leader, node %s, lacks: term %d has had two leaders", committed.Index, leader, theirs.Term))
		}
	}
}

func (m *monitor) compare(leader string, committed, theirs history.Place) {
	own := committed
	if theirs.Index < committed.Index {
		if term := m.termAt(theirs.Index); term != 0 {
			own = history.Place{Index: theirs.Index, Term: term}
		}
	}
	if own.Index > 0 && own.Contradicts(theirs) {
		m.diverge(fmt.Sprintf("it holds committed entries up to %d that the leader, node %s, lacks: entry %d has term %d here, and entry %d has term %d there",
			committed.Index, leader, own.Index, own.Term, theirs.Index, theirs.Term))
	}
}

// diverge takes the replica out of its group until it is erased. A metadata replica stays open and
// rejects every message, because its quarantine would end the process, and with it the alarm.
func (m *monitor) diverge(reason string) {
	m.mu.Lock()
	known := m.diverged.Swap(true)
	if !known {
		m.record.Reason = reason
		m.setState(history.Diverged)
	}
	m.mu.Unlock()
	if known {
		return
	}
	m.g.log.Error("the replica has diverged from its group, as if another node ran on an older copy of its disk; it keeps its entries and leaves the group", "reason", reason)
	if m.g.id != MetadataGroup {
		m.g.quarantine(fmt.Errorf("%w: %s", errDiverged, reason))
	}
}
