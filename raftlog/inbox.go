package raftlog

import (
	"errors"
	"io"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/raftlog/internal/history"
	"github.com/runnel-io/runnel/raftlog/logstore"
)

// inbox is what comes in from other nodes, on its way to the library. Entries
// wait in it while too much is stored and not applied yet; heartbeats and votes
// overtake them, so that a replica that is busy keeps its leader.
type inbox struct {
	from    <-chan raft.RPC
	to      chan raft.RPC
	full    func() bool
	owed    logstore.Place // see Host.owed
	monitor *monitor       // may be nil
	// voter is a member that votes by this replica's configuration: the one that is
	// given, if it does; "" if nobody does. nil: it is not known yet.
	voter atomic.Pointer[func(raft.ServerID) raft.ServerID]
	stop  chan struct{}
	done  chan struct{}
}

// retryHeld is how often is looked whether what waits may go on.
const retryHeld = 5 * time.Millisecond

func newInbox(from <-chan raft.RPC, full func() bool, owed logstore.Place, m *monitor) *inbox {
	i := &inbox{from: from, to: make(chan raft.RPC), full: full, owed: owed, monitor: m, stop: make(chan struct{}), done: make(chan struct{})}
	go i.run()
	return i
}

func (i *inbox) run() {
	defer close(i.done)
	var held []raft.RPC
	var retry <-chan time.Time
	var early []raft.RPC // votes and entries wait until the other voters could show a rollback
	var introduced <-chan struct{}
	if i.monitor != nil {
		introduced = i.monitor.introduced
	}
	for {
		select {
		case <-introduced:
			for _, rpc := range early {
				if !i.refuses(rpc) && !i.pass(rpc) {
					return
				}
			}
			early, introduced = nil, nil
		case rpc := <-i.from:
			if i.monitor.takes(rpc) {
				continue
			}
			if introduced != nil && (carriesEntries(rpc) || asksForVote(rpc)) {
				early = append(early, rpc)
				continue
			}
			if i.refuses(rpc) {
				continue
			}
			if carriesEntries(rpc) && (len(held) > 0 || i.full()) {
				held = append(held, rpc) // one per leader: there is no pipeline
				retry = time.After(retryHeld)
				continue
			}
			if !i.pass(rpc) {
				return
			}
		case <-retry:
			for len(held) > 0 && !i.full() {
				if !i.pass(held[0]) {
					return
				}
				held = held[1:]
			}
			retry = nil
			if len(held) > 0 {
				retry = time.After(retryHeld)
			}
		case <-i.stop:
			return
		}
	}
}

func (i *inbox) pass(rpc raft.RPC) bool {
	if i.monitor.rejects(rpc) {
		return true
	}
	rpc.Command = i.vouched(rpc.Command)
	select {
	case i.to <- rpc:
		return true
	case <-i.stop:
		return false
	}
}

// errLeadsNoMore answers who was leader when its request was begun, and has followed
// a later one since.
var errLeadsNoMore = errors.New("the request has entries of a later term than its leader's")

// refuses answers a candidate that this replica must not help, and a leader that has
// become a follower: the library reads what it sends when it sends it, and says that it
// is of the term in which it began. A replica that took it would have entries of a term
// that it does not know.
func (i *inbox) refuses(rpc raft.RPC) bool {
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}
	switch c := rpc.Command.(type) {
	case *raft.RequestVoteRequest:
		if owing(i.owed, c.LastLogTerm, c.LastLogIndex) || !i.monitor.mayVote(string(c.ID), history.Place{Index: c.LastLogIndex, Term: c.LastLogTerm}) {
			rpc.Respond(&raft.RequestVoteResponse{RPCHeader: header, Term: c.Term}, nil)
			return true
		}
	case *raft.AppendEntriesRequest:
		if n := len(c.Entries); n > 0 && c.Entries[n-1].Term > c.Term {
			rpc.Respond(&raft.AppendEntriesResponse{RPCHeader: header, Term: c.Term}, errLeadsNoMore)
			return true
		}
	case *raft.InstallSnapshotRequest:
		if c.LastLogTerm > c.Term {
			_, _ = io.Copy(io.Discard, rpc.Reader) // the sender waits until it is read
			rpc.Respond(&raft.InstallSnapshotResponse{RPCHeader: header, Term: c.Term}, errLeadsNoMore)
			return true
		}
	case *raft.RequestPreVoteRequest:
		if owing(i.owed, c.LastLogTerm, c.LastLogIndex) || !i.monitor.mayVote(string(c.ID), history.Place{Index: c.LastLogIndex, Term: c.LastLogTerm}) {
			rpc.Respond(&raft.RequestPreVoteResponse{RPCHeader: header, Term: c.Term}, nil)
			return true
		}
	case *raft.TimeoutNowRequest:
		if err := i.monitor.mayStand(); err != nil {
			rpc.Respond(&raft.TimeoutNowResponse{RPCHeader: header}, err)
			return true
		}
	}
	return false
}

// owing tells whether a candidate lacks what this replica once had.
func owing(owed logstore.Place, term, index uint64) bool {
	return !planted.On(planted.ForgottenLog) && logstore.Place{Index: index, Term: term}.Before(owed)
}

// vouched names a voter that the library knows in the place of a candidate that it
// does not. The library would refuse that one. But the configuration of a replica that
// lags is old: it may be the one whose vote is needed, by the only member that has all.
// Raft wants it given by log and term alone. The vote itself goes to the candidate's
// address.
func (i *inbox) vouched(command any) any {
	voter := i.voter.Load()
	if voter == nil {
		return command
	}
	switch c := command.(type) {
	case *raft.RequestVoteRequest:
		own := *c // the sender's is sent to others, too
		own.ID = known(*voter, c.ID)
		return &own
	case *raft.RequestPreVoteRequest:
		own := *c
		own.ID = known(*voter, c.ID)
		return &own
	}
	return command
}

func known(voter func(raft.ServerID) raft.ServerID, id []byte) []byte {
	if v := voter(raft.ServerID(id)); v != "" {
		return []byte(v)
	}
	return id
}

func carriesEntries(rpc raft.RPC) bool {
	a, ok := rpc.Command.(*raft.AppendEntriesRequest)
	return ok && len(a.Entries) > 0
}

func asksForVote(rpc raft.RPC) bool {
	switch rpc.Command.(type) {
	case *raft.RequestVoteRequest, *raft.RequestPreVoteRequest:
		return true
	}
	return false
}

// elect has the group hold an election now, as if another node had handed it the
// lead. It is for a group whose only voter is this node.
func (i *inbox) elect() error {
	answer := make(chan raft.RPCResponse, 1)
	i.pass(raft.RPC{
		Command:  &raft.TimeoutNowRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}},
		RespChan: answer,
	})
	select {
	case a := <-answer:
		return a.Error
	case <-i.stop:
		return ErrStopped
	}
}

func (i *inbox) close() {
	close(i.stop)
	<-i.done
}
