package raftlog

import (
	"errors"
	"io"
	"log/slog"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/raftlog/logstore"
)

// guarded keeps the rules under which the library may use a transport.
type guarded struct {
	raft.Transport
	preVote raft.WithPreVote
	stuck   func() time.Duration // how long the log's write under way has lasted
	inbox   *inbox
	closing *sync.Once
	peers   *progress
	pacer   *idlePacer                                           // may be nil
	leads   func(term uint64) bool                               // nil: nothing is sent again
	synced  func(index uint64) uint64                            // cuts an index to what is on disk here; nil: all is
	fill    func(entries []*raft.Log, mostBytes int) []*raft.Log // see logstore.Log.Fill; nil: all are whole
	owed    logstore.Place                                       // see Host.owed
	monitor *monitor                                             // may be nil
	log     *slog.Logger
}

var (
	_ raft.Transport   = guarded{}
	_ raft.WithPreVote = guarded{}
	_ raft.WithClose   = guarded{}
)

// guard wraps a transport; full tells whether entries have to wait, owed where the
// log of who leads ends at least.
func guard(t raft.Transport, stuck func() time.Duration, full func() bool, owed logstore.Place, m *monitor) (guarded, error) {
	p, ok := t.(raft.WithPreVote)
	if !ok {
		return guarded{}, errors.New("the transport does not support pre-vote")
	}
	return guarded{
		Transport: t, preVote: p, stuck: stuck, inbox: newInbox(t.Consumer(), full, owed, m), closing: &sync.Once{}, peers: &progress{}, owed: owed,
		monitor: m, log: slog.New(slog.DiscardHandler),
	}, nil
}

// Consumer is where the library takes what comes in.
func (g guarded) Consumer() <-chan raft.RPC { return g.inbox.to }

const (
	// stuckSilent is how long a write of the log may last before the group falls
	// silent. The goroutines that send go on while the one that writes hangs: a
	// leader with a broken disk would keep its followers loyal for ever.
	stuckSilent = 1200 * time.Millisecond
	// maxAppendBytes bounds what goes into one message: the library counts
	// entries only.
	maxAppendBytes = 1 << 20
)

var (
	errStuck   = errors.New("not sending: the log's disk is unresponsive")
	errDeposed = errors.New("not sending: this node no longer leads")
)

func (g guarded) maySend() error {
	if g.stuck() > stuckSilent && !planted.On(planted.StuckLeader) {
		return errStuck
	}
	if g.monitor != nil && g.monitor.diverged.Load() {
		return errDiverged
	}
	return nil
}

// AppendEntries sends as many of the entries as fit into one message, at least
// one if it can be read. The library goes on behind the last that is in the request when the call
// returns, as long as it does not pipeline.
func (g guarded) AppendEntries(id raft.ServerID, to raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if err := g.maySend(); err != nil {
		return err
	}
	if g.fill != nil {
		args.Entries = g.fill(args.Entries, maxAppendBytes)
	}
	size := 0
	for i, e := range args.Entries {
		if size += len(e.Data) + len(e.Extensions); i > 0 && size > maxAppendBytes {
			args.Entries = args.Entries[:i]
			break
		}
	}
	// A follower takes everything in its log up to this index for committed,
	// though it has held no more than these entries against the leader's: what
	// comes behind them may be the tail of a leader that was.
	if !planted.On(planted.NotClamped) {
		args.LeaderCommitIndex = min(args.LeaderCommitIndex, args.PrevLogEntry+uint64(len(args.Entries)))
	}
	if g.synced != nil { // this node's own vote is cast when its disk has written
		args.LeaderCommitIndex = g.synced(args.LeaderCommitIndex)
	}
	last, heartbeat := args.PrevLogEntry+uint64(len(args.Entries)), args.PrevLogEntry == 0 && len(args.Entries) == 0
	// The library stops a follower's heartbeats only when the append or snapshot in flight has returned. If the
	// responses are lost, a leader that has stepped down would prevent an election until that call times out.
	if heartbeat && g.leads != nil && !g.leads(args.Term) && !planted.On(planted.DeposedLeader) {
		return errDeposed
	}
	if !heartbeat && len(args.Entries) == 0 && args.LeaderCommitIndex == last && !g.peers.awaitsAnswers(string(id)) {
		g.pacer.Hold(string(id), last, g.inbox.stop)
	}
	request := g.peers.requests.Add(1)
	if err := g.insist(id, to, args, resp, heartbeat); err != nil {
		return err
	}
	if resp != nil && resp.Success {
		g.peers.accepted(string(id), request)
	}
	if resp != nil && resp.Success && !heartbeat {
		g.peers.answered(string(id), last)
		g.pacer.Accepted(string(id), args.LeaderCommitIndex)
		g.monitor.accepted(string(id), args)
	}
	if resp != nil && !resp.Success && !heartbeat && resp.Term <= args.Term && resp.LastLog < args.PrevLogEntry {
		return g.monitor.beforeRepair(string(id))
	}
	return nil
}

const (
	// sendAgainAfter is when entries are sent again to a node that does not answer.
	sendAgainAfter = 100 * time.Millisecond
	// complainAfter is how often that is logged: the library does not learn of it.
	complainAfter = time.Minute
)

// insist sends again until there is an answer, as long as this node leads in the
// term of the message. The library would wait longer after each failure, at last
// ten seconds, and a node that comes back is needed at once.
func (g guarded) insist(id raft.ServerID, to raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse, heartbeat bool) error {
	var since time.Time // of the first failure, or the last complaint
	for {
		err := g.Transport.AppendEntries(id, to, args, resp)
		if err != nil && planted.On(planted.EarlyAnswer) {
			resp.Term, resp.LastLog, resp.Success = args.Term, args.PrevLogEntry+uint64(len(args.Entries)), true
			return nil
		}
		if err == nil || heartbeat || g.leads == nil {
			return err
		}
		if since.IsZero() {
			since = time.Now()
		} else if time.Since(since) >= complainAfter {
			since = time.Now()
			g.log.Warn("a follower is not accepting log entries", "node", id, "next", args.PrevLogEntry+1, "error", err)
		}
		wait := time.NewTimer(sendAgainAfter)
		select {
		case <-wait.C:
		case <-g.inbox.stop:
			wait.Stop()
			return err
		}
		if !g.leads(args.Term) {
			return err
		}
		if err := g.maySend(); err != nil {
			return err
		}
		*resp = raft.AppendEntriesResponse{}
	}
}

// errOwing is why this node does not stand for election.
var errOwing = errors.New("this replica discarded a longer log and has not caught up yet")

func (g guarded) mayStand(term, index uint64) error {
	if owing(g.owed, term, index) {
		return errOwing
	}
	if g.monitor != nil {
		select {
		case <-g.monitor.introduced:
		case <-g.inbox.stop:
			return ErrStopped
		}
	}
	if err := g.monitor.mayStand(); err != nil {
		return err
	}
	return g.maySend()
}

// RequestVote sends if the disk answers, and this node may lead.
func (g guarded) RequestVote(id raft.ServerID, to raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	if err := g.mayStand(args.LastLogTerm, args.LastLogIndex); err != nil {
		return err
	}
	return g.Transport.RequestVote(id, to, args, resp)
}

// InstallSnapshot sends if the disk answers.
func (g guarded) InstallSnapshot(id raft.ServerID, to raft.ServerAddress, args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	if err := g.maySend(); err != nil {
		return err
	}
	if err := g.monitor.beforeRepair(string(id)); err != nil {
		return err
	}
	return g.Transport.InstallSnapshot(id, to, args, resp, data)
}

// SetHeartbeatHandler does nothing: heartbeats come through Consumer, like
// everything else. The library's short cut changes the term under the feet of
// its main loop, and replicas may differ ever after.
func (g guarded) SetHeartbeatHandler(f func(raft.RPC)) {
	if planted.On(planted.FastHeartbeat) {
		g.Transport.SetHeartbeatHandler(f)
	}
}

// AppendEntriesPipeline is refused: with it a follower can get stuck until the
// leader restarts.
func (g guarded) AppendEntriesPipeline(id raft.ServerID, to raft.ServerAddress) (raft.AppendPipeline, error) {
	if planted.On(planted.Pipeline) {
		return g.Transport.AppendEntriesPipeline(id, to)
	}
	return nil, raft.ErrPipelineReplicationNotSupported
}

// RequestPreVote sends if the disk answers, and this node may lead; without the
// method the library leaves pre-votes out silently.
func (g guarded) RequestPreVote(id raft.ServerID, to raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	if err := g.mayStand(args.LastLogTerm, args.LastLogIndex); err != nil {
		return err
	}
	return g.preVote.RequestPreVote(id, to, args, resp)
}

// Close ends what is under way, and closes the transport if it can be closed. It
// may be called again.
func (g guarded) Close() (err error) {
	g.closing.Do(func() {
		g.inbox.close()
		if c, ok := g.Transport.(raft.WithClose); ok {
			err = c.Close()
		}
	})
	return err
}

// newLoopback connects a group with nobody.
func newLoopback(node string) raft.Transport {
	_, t := raft.NewInmemTransport(raft.ServerAddress(node))
	return t
}
