package raftlog

import (
	"errors"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/runnel-io/runnel/raftlog/logstore"
)

// A leader that has stepped down and has followed a later one may send what it got
// from that one, as if it were of its own term. Who took it would be damaged after the
// next start: it would have entries of a term that it has never heard of.
func TestWhoLeadsNoMoreIsRefused(t *testing.T) {
	entries := func(terms ...uint64) (e []*raft.Log) {
		for i, term := range terms {
			e = append(e, &raft.Log{Index: uint64(i + 1), Term: term})
		}
		return e
	}
	for what, c := range map[string]struct {
		command any
		refused bool
	}{
		"entries of its term":            {&raft.AppendEntriesRequest{Term: 4, Entries: entries(3, 4)}, false},
		"entries of a later term":        {&raft.AppendEntriesRequest{Term: 4, Entries: entries(4, 5)}, true},
		"a heartbeat":                    {&raft.AppendEntriesRequest{Term: 4}, false},
		"a state of its term":            {&raft.InstallSnapshotRequest{Term: 4, LastLogTerm: 4}, false},
		"a state of a later term":        {&raft.InstallSnapshotRequest{Term: 4, LastLogTerm: 8}, true},
		"a candidate, whose term is new": {&raft.RequestVoteRequest{Term: 9, LastLogTerm: 8}, false},
	} {
		from := make(chan raft.RPC)
		i := newInbox(from, func() bool { return false }, logstore.Place{}, nil)
		answers := make(chan raft.RPCResponse, 1)
		state := strings.NewReader("a state")
		from <- raft.RPC{Command: c.command, Reader: state, RespChan: answers}
		select {
		case <-i.to:
			if c.refused {
				t.Errorf("%s: taken", what)
			}
		case a := <-answers:
			if !c.refused || !errors.Is(a.Error, errLeadsNoMore) {
				t.Errorf("%s: answered %v", what, a.Error)
			}
			if _, snapshot := c.command.(*raft.InstallSnapshotRequest); snapshot && state.Len() > 0 {
				t.Errorf("%s: %d bytes are not read", what, state.Len())
			}
		}
		i.close()
	}
}
