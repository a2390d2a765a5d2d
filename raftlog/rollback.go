package raftlog

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/raftlog/internal/history"
)

// A replica whose disk has returned to an earlier state, such as a snapshot, is consistent in itself.
// Only a peer can show that it lacks entries which it has acknowledged. Two replicas therefore tell
// each other what they have seen acknowledged: when either opens, and before a leader repairs a
// follower's log. A replica that learns of a loss neither votes nor stands until it has caught up
// with a leader that the others have elected.

// evidence is what two replicas exchange. It travels as a vote request of term 0, which no candidate
// sends and every release rejects without effect: in the request's Candidate and the response's Peers.
type evidence struct {
	// Acknowledged is what the receiver is known to have had.
	Acknowledged history.Place `json:"Acknowledged"`
	// Last is where the sender's log ends.
	Last history.Place `json:"Last"`
	// Boundaries come only from a leader, which leads in Term.
	Term       uint64             `json:"Term,omitempty"`
	Boundaries []history.Boundary `json:"Boundaries,omitempty"`
}

const (
	// introduceWait is how long a replica that has just opened holds votes and entries for the other
	// voters' evidence. It is below the timeouts of a vote request and of an election.
	introduceWait = 500 * time.Millisecond
	// A voter that does not respond is asked again, after a delay that doubles between these limits.
	introduceRetryMin, introduceRetryMax = 50 * time.Millisecond, 2 * time.Second
)

var (
	errRolledBack = errors.New("this replica has lost entries that it acknowledged, and has not caught up yet")
	errBusy       = errors.New("too many replicas are comparing their logs with this one")
)

// Rollback describes a replica that is affected by a disk that has returned to an earlier state.
type Rollback struct {
	// Reason says what was found. It is empty if nothing was.
	Reason string
	// Diverged is set if this replica holds committed entries that its group's leader lacks. It then
	// takes no part in the group until it is erased. Otherwise this replica is the one that lost entries.
	Diverged bool
	// CaughtUp is when the replica got its entries back and began to vote again, or zero.
	CaughtUp time.Time
}

// Rollback returns what is known about a rollback. It does not block.
func (g *Group) Rollback() Rollback {
	m := g.monitor
	if m == nil {
		return Rollback{}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.record.State == history.Intact && m.caughtUp.IsZero() {
		return Rollback{}
	}
	return Rollback{Reason: m.record.Reason, Diverged: m.record.State == history.Diverged, CaughtUp: m.caughtUp}
}

// introduce exchanges evidence once with every other voter.
func (m *monitor) introduce() {
	var all sync.WaitGroup
	for _, member := range m.g.Members() {
		if member.Voter && member.Node != m.g.host.cfg.NodeID {
			all.Go(func() { m.introduceTo(member.Node) })
		}
	}
	done := sync.OnceFunc(func() { close(m.introduced) })
	defer time.AfterFunc(introduceWait, done).Stop()
	all.Wait()
	done()
}

func (m *monitor) introduceTo(node string) {
	for delay := introduceRetryMin; m.exchange(node) != nil; delay = min(2*delay, introduceRetryMax) {
		select {
		case <-time.After(delay):
		case <-m.stop:
			return
		}
		if !slices.Contains(m.g.Members(), Member{Node: node, Voter: true}) {
			return
		}
	}
}

// evidenceFor returns what this replica knows about a node.
func (m *monitor) evidenceFor(node string) []byte {
	leads, term := m.g.Leadership()
	m.countStored()
	last := m.lastPlace()
	m.mu.Lock()
	defer m.mu.Unlock()
	e := evidence{Acknowledged: m.record.Acknowledged[node], Last: last}
	if leads {
		e.Term, e.Boundaries = term, m.record.Boundaries
	}
	b, _ := json.Marshal(e) // plain data
	return b
}

// lastPlace returns where the log ends. If that is unknown, it returns a place that no candidate has reached.
func (m *monitor) lastPlace() history.Place {
	r := m.g.started.Load()
	if r == nil {
		return history.Place{Term: math.MaxUint64}
	}
	index := r.LastIndex()
	term := m.termAt(index)
	if term == 0 && index > 0 {
		term = m.g.logs.Term() // no entry has a later one
	}
	return history.Place{Index: index, Term: term}
}

func (m *monitor) exchange(node string) error {
	self := []byte(m.g.host.cfg.NodeID)
	request := &raft.RequestVoteRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: self, Addr: self}}
	request.Candidate = m.evidenceFor(node) //nolint:staticcheck // the library ignores it if Addr is set
	var response raft.RequestVoteResponse
	if err := m.send.RequestVote(raft.ServerID(node), raft.ServerAddress(node), request, &response); err != nil {
		return err
	}
	m.judge(node, response.Peers)
	return nil
}

// takes queues a request for run and returns true, if it is an exchange of evidence.
func (m *monitor) takes(rpc raft.RPC) bool {
	if v, ok := rpc.Command.(*raft.RequestVoteRequest); m == nil || !ok || v.Term != 0 {
		return false
	}
	select {
	case m.exchanges <- rpc:
	default:
		rpc.Respond(&raft.RequestVoteResponse{}, errBusy)
	}
	return true
}

// answer responds to an exchange once its effect is on disk.
func (m *monitor) answer(rpc raft.RPC) {
	request := rpc.Command.(*raft.RequestVoteRequest)
	node := string(request.ID)
	m.judge(node, request.Candidate) //nolint:staticcheck // see exchange
	m.save()
	rpc.Respond(&raft.RequestVoteResponse{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}, Peers: m.evidenceFor(node)}, nil)
}

// beforeRepair exchanges evidence with a follower whose log has turned out to be short, or that is about
// to get a snapshot. Otherwise the leader would refill or replace the log, and nobody would notice.
func (m *monitor) beforeRepair(follower string) error {
	if m == nil {
		return nil
	}
	m.countStored()
	m.mu.Lock()
	delete(m.stored, follower) // it may be gone too, and must not be counted later
	m.mu.Unlock()
	return m.exchange(follower)
}

// judge compares the local log with a node's evidence.
func (m *monitor) judge(node string, encoded []byte) {
	var e evidence
	r := m.g.started.Load()
	if r == nil || json.Unmarshal(encoded, &e) != nil { // an older release sends none
		return
	}
	if e.Term >= m.g.logs.Term() { // of two histories, the one that has a leader continues
		m.checkBoundaries(node, e.Boundaries)
	}
	last := r.LastIndex()

	m.mu.Lock()
	defer m.mu.Unlock()
	m.logEnds[node] = e.Last
	switch state := m.record.State; {
	case state == history.Erased || state == history.RolledBack:
		if m.record.Needed.Before(e.Acknowledged) {
			m.record.Needed = e.Acknowledged
			m.setState(state)
		}
	case state == history.Intact && max(last, m.owed) < e.Acknowledged.Index:
		m.record.Needed, m.caughtUp = e.Acknowledged, time.Time{}
		m.record.Reason = fmt.Sprintf("its log ended at entry %d, but node %s has seen it acknowledge entry %d", last, node, e.Acknowledged.Index)
		m.setState(history.RolledBack)
		m.g.log.Error("the replica has lost entries that it acknowledged, as if the disk were an older copy; it does not vote until it has caught up", "reason", m.record.Reason)
	}
}

// checkCaughtUp ends the states Erased and RolledBack once a leader has committed an entry of the
// current term here. The log then has every entry that was committed in earlier terms, and Needed
// covers what the replica had acknowledged to that leader. m.mu must be held.
func (m *monitor) checkCaughtUp(committed history.Place) {
	state := m.record.State
	if state != history.Erased && state != history.RolledBack {
		return
	}
	// The library's commit index starts at 0, so it shows contact with a leader since the replica opened.
	if m.g.Committed() == 0 || committed.Term != m.g.logs.Term() || committed.Before(m.record.Needed) {
		return
	}
	m.record.Needed = history.Place{}
	m.setState(history.Intact)
	if state == history.RolledBack {
		m.caughtUp = time.Now()
		m.g.log.Warn("the rolled-back replica has caught up and votes again", "entry", committed.Index)
	}
}

// mayStand returns why this replica must not become a candidate, or nil.
func (m *monitor) mayStand() error {
	if m == nil {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case m.record.State == history.Diverged:
		return errDiverged
	case m.record.State == history.RolledBack && !planted.On(planted.RolledBackVotes):
		return errRolledBack
	}
	return nil
}

// mayVote reports whether this replica may consider a candidate whose log ends at a place.
//
// A rolled-back replica cannot vouch for its own log, so it helps only a candidate that is as up to date as
// every other voter. Such a candidate has each committed entry that still exists. Without that, a group whose
// nodes were all restored from snapshots of slightly different ages could never elect the newest.
func (m *monitor) mayVote(candidate string, last history.Place) bool {
	err := m.mayStand()
	if !errors.Is(err, errRolledBack) {
		return err == nil
	}
	r := m.g.started.Load()
	if r == nil {
		return false
	}
	members := membersOf(r.GetConfiguration().Configuration())
	m.mu.Lock()
	defer m.mu.Unlock()
	return last.Index >= m.record.Needed.Index && !slices.ContainsFunc(members, func(other Member) bool {
		end, known := m.logEnds[other.Node]
		return other.Voter && other.Node != m.record.Node && other.Node != candidate && (!known || last.Before(end))
	})
}
