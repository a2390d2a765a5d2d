package raftlog

import (
	"errors"
	"io"
	"log/slog"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/runnel-io/runnel/raftlog/logstore"
)

// The rules under which the library is safe, as docs/internals/raft-and-pebble.md has them.

func TestConfigurationKeepsTheRules(t *testing.T) {
	h := &Host{cfg: Config{NodeID: "n", Truncation: Truncation{}.withDefaults(true), Logger: slog.New(slog.DiscardHandler)}}
	g := newGroup(h, 1)
	defer g.follower.stop()
	c := g.raftConfig()
	if err := raft.ValidateConfig(c); err != nil {
		t.Error(err)
	}
	if c.NotifyCh != nil {
		t.Error("NotifyCh blocks the library's main loop")
	}
	if !c.NoSnapshotRestoreOnStart {
		t.Error("a snapshot would be restored over the live state")
	}
	// Later versions of the library have it. It applies what was committed before the
	// one that takes it has started, and hangs with more than 128 batches of 64 entries.
	if f := reflect.ValueOf(*c).FieldByName("RestoreCommittedLogs"); f.IsValid() && f.Bool() {
		t.Error("a start hangs when more than 8192 entries are to be applied")
	}
	if c.PreVoteDisabled {
		t.Error("pre-vote is off")
	}
	if c.HeartbeatTimeout != 1200*time.Millisecond || c.ElectionTimeout != 1200*time.Millisecond ||
		c.LeaderLeaseTimeout != 900*time.Millisecond || c.CommitTimeout != 500*time.Millisecond {
		t.Errorf("timeouts %v %v %v %v", c.HeartbeatTimeout, c.ElectionTimeout, c.LeaderLeaseTimeout, c.CommitTimeout)
	}
}

// recorder is a transport that remembers what it was asked to send.
type recorder struct {
	*raft.InmemTransport
	sent    []string
	entries int
	handler bool
}

func (r *recorder) SetHeartbeatHandler(func(raft.RPC)) { r.handler = true }

func (r *recorder) AppendEntries(_ raft.ServerID, _ raft.ServerAddress, args *raft.AppendEntriesRequest, _ *raft.AppendEntriesResponse) error {
	r.sent, r.entries = append(r.sent, "append"), len(args.Entries)
	return nil
}

func (r *recorder) RequestVote(raft.ServerID, raft.ServerAddress, *raft.RequestVoteRequest, *raft.RequestVoteResponse) error {
	r.sent = append(r.sent, "vote")
	return nil
}

func (r *recorder) RequestPreVote(raft.ServerID, raft.ServerAddress, *raft.RequestPreVoteRequest, *raft.RequestPreVoteResponse) error {
	r.sent = append(r.sent, "pre-vote")
	return nil
}

func (r *recorder) InstallSnapshot(raft.ServerID, raft.ServerAddress, *raft.InstallSnapshotRequest, *raft.InstallSnapshotResponse, io.Reader) error {
	r.sent = append(r.sent, "snapshot")
	return nil
}

func newRecorder(t *testing.T, stuck func() time.Duration) (*recorder, guarded) {
	t.Helper()
	_, inmem := raft.NewInmemTransport("n")
	r := &recorder{InmemTransport: inmem}
	g, err := guard(r, stuck, func() bool { return false }, logstore.Place{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = g.Close() })
	return r, g
}

func TestStuckDiskIsSilent(t *testing.T) {
	var d time.Duration
	r, g := newRecorder(t, func() time.Duration { return d })
	send := map[string]func() error{
		"append":   func() error { return g.AppendEntries("", "", &raft.AppendEntriesRequest{}, nil) },
		"vote":     func() error { return g.RequestVote("", "", &raft.RequestVoteRequest{}, nil) },
		"pre-vote": func() error { return g.RequestPreVote("", "", &raft.RequestPreVoteRequest{}, nil) },
		"snapshot": func() error { return g.InstallSnapshot("", "", nil, nil, nil) },
	}
	for name, f := range send {
		d, r.sent = 1200*time.Millisecond, nil
		if err := f(); err != nil || len(r.sent) != 1 || r.sent[0] != name {
			t.Errorf("%s: %v, sent %v", name, err, r.sent)
		}
		d, r.sent = 1201*time.Millisecond, nil
		if err := f(); !errors.Is(err, errStuck) || r.sent != nil {
			t.Errorf("%s while the disk hangs: %v, sent %v", name, err, r.sent)
		}
	}
}

func TestMessagesAreBounded(t *testing.T) {
	r, g := newRecorder(t, func() time.Duration { return 0 })
	entry := func(size int) *raft.Log { return &raft.Log{Data: make([]byte, size)} }
	const half = maxAppendBytes / 2
	for _, c := range []struct {
		sizes []int
		sent  int
	}{{nil, 0}, {[]int{1}, 1}, {[]int{half, half}, 2}, {[]int{half, half, 1}, 2}, {[]int{10 << 20, 1}, 1}, {[]int{1, 10 << 20, 1}, 1}} {
		req := &raft.AppendEntriesRequest{}
		for _, s := range c.sizes {
			req.Entries = append(req.Entries, entry(s))
		}
		if err := g.AppendEntries("", "", req, nil); err != nil {
			t.Fatal(err)
		}
		if r.entries != c.sent || len(req.Entries) != c.sent {
			t.Errorf("of entries of %v bytes %d were sent, and %d are in the request", c.sizes, r.entries, len(req.Entries))
		}
	}
}

// The library takes a follower's whole log up to the leader's commit index for
// committed, whatever of it the message has verified.
func TestNothingUnverifiedIsCommitted(t *testing.T) {
	_, g := newRecorder(t, func() time.Duration { return 0 })
	for _, c := range []struct {
		prev             uint64
		entries          int
		commit, expected uint64
	}{{5, 1, 10, 6}, {5, 3, 7, 7}, {5, 0, 10, 5}, {0, 0, 0, 0}, {0, 2, 9, 2}} {
		req := &raft.AppendEntriesRequest{PrevLogEntry: c.prev, LeaderCommitIndex: c.commit}
		for range c.entries {
			req.Entries = append(req.Entries, &raft.Log{Data: make([]byte, 10)})
		}
		if err := g.AppendEntries("", "", req, nil); err != nil {
			t.Fatal(err)
		}
		if req.LeaderCommitIndex != c.expected {
			t.Errorf("%+v: the commit index sent is %d", c, req.LeaderCommitIndex)
		}
	}
}

// Entries wait while too much is not applied; heartbeats and votes overtake them.
func TestEntriesWaitForWhatIsNotApplied(t *testing.T) {
	in := make(chan raft.RPC)
	var full atomic.Bool
	full.Store(true)
	i := newInbox(in, full.Load, logstore.Place{}, nil)
	defer i.close()
	in <- raft.RPC{Command: &raft.AppendEntriesRequest{Term: 1, Entries: []*raft.Log{{}}}}
	in <- raft.RPC{Command: &raft.AppendEntriesRequest{Term: 2}}
	if a := (<-i.to).Command.(*raft.AppendEntriesRequest); a.Term != 2 {
		t.Errorf("the first to pass is that of term %d", a.Term)
	}
	in <- raft.RPC{Command: &raft.AppendEntriesRequest{Term: 3, Entries: []*raft.Log{{}}}}
	full.Store(false)
	for _, term := range []uint64{1, 3} {
		if a := (<-i.to).Command.(*raft.AppendEntriesRequest); a.Term != term {
			t.Errorf("the next to pass is that of term %d, not %d", a.Term, term)
		}
	}
}

// failing does not answer for a while.
type failing struct {
	*recorder
	left int
}

func (f *failing) AppendEntries(id raft.ServerID, to raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if f.left--; f.left >= 0 {
		return errors.New("no answer")
	}
	return f.recorder.AppendEntries(id, to, args, resp)
}

// The library waits up to ten seconds for a node that has not answered for long.
func TestEntriesAreSentUntilThereIsAnAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, _ := newRecorder(t, nil)
		f := &failing{recorder: r}
		g, err := guard(f, func() time.Duration { return 0 }, func() bool { return false }, logstore.Place{}, nil)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = g.Close() }()
		leads := true
		g.leads = func(term uint64) bool { return leads && term == 3 }
		send := func(term uint64) error {
			return g.AppendEntries("", "", &raft.AppendEntriesRequest{RPCHeader: raft.RPCHeader{}, Term: term, PrevLogEntry: 1}, &raft.AppendEntriesResponse{})
		}
		f.left = 50
		begun := time.Now()
		if err := send(3); err != nil || time.Since(begun) != 50*sendAgainAfter {
			t.Errorf("%v after %v", err, time.Since(begun))
		}
		var said strings.Builder
		g.log, f.left = slog.New(slog.NewTextHandler(&said, nil)), int(2*complainAfter/sendAgainAfter)+10
		if err := send(3); err != nil || strings.Count(said.String(), "is not accepting log entries") != 2 {
			t.Errorf("%v, and of two minutes was said:\n%s", err, &said)
		}
		f.left = 50
		if err := send(2); err == nil || f.left != 49 {
			t.Errorf("of a term that is over: %v", err)
		}
		leads = false
		if err := send(3); err == nil {
			t.Error("by one that does not lead")
		}
	})
}

func TestShortCutsAreRefused(t *testing.T) {
	r, g := newRecorder(t, func() time.Duration { return 0 })
	g.SetHeartbeatHandler(func(raft.RPC) {})
	if r.handler {
		t.Error("heartbeats take the short cut")
	}
	if _, err := g.AppendEntriesPipeline("", ""); !errors.Is(err, raft.ErrPipelineReplicationNotSupported) {
		t.Errorf("a pipeline: %v", err)
	}
	if _, err := guard(struct{ raft.Transport }{r}, nil, nil, logstore.Place{}, nil); err == nil {
		t.Error("a transport without pre-votes was accepted")
	}
	// The library asks for these by type.
	if _, ok := any(g).(raft.WithPreVote); !ok {
		t.Error("no pre-votes")
	}
	if _, ok := any(g).(raft.WithPeers); ok {
		t.Errorf("%v has more than was looked at", reflect.TypeOf(g))
	}
}
