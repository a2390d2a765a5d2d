// Package spacegate keeps a follower from filling its disk. It stands between a data group and its
// transport, and refuses entries that the disk has no room for. Heartbeats and votes pass, and a
// refused entry is never acknowledged, so to Raft the replica is merely behind.
//
// Leaders reject puts when they reach the store's reserve. Followers may use parts of it, so that a
// group whose disks are all full can still commit what is in flight, and then a deletion:
//
//	share of the reserve in use   a follower takes
//	up to 3/8                     everything
//	up to 1/2                     small commands, such as deletions; the store can still compact
//	up to 3/4                     only entries that cannot be committed without this replica
//	beyond                        only such entries that are small commands
//
// The metadata group has no gate: it is small, and every node must keep following it.
package spacegate

import (
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/raftlog/entry"
	"github.com/runnel-io/runnel/storage"
)

// Shares of the store's reserve.
const (
	recordShare   = 3.0 / 8
	commandShare  = 1.0 / 2
	neededShare   = 3.0 / 4
	metadataShare = 7.0 / 8
)

const (
	// maxCommandBytes bounds a request that counts as small commands.
	maxCommandBytes = 64 << 10
	// quorumDelay is how long the other replicas get to commit an entry without this one.
	quorumDelay = 300 * time.Millisecond
	// refusalDelay paces the leader, which sends refused entries again almost at once.
	refusalDelay = 2 * time.Second
)

// errNoSpace reaches the leader only as text.
var errNoSpace = errors.New("the follower's disk is full")

// SnapshotShare returns the share of the reserve that an incoming snapshot of a group may use.
func SnapshotShare(group uint32) float64 {
	if group == 0 {
		return metadataShare
	}
	return recordShare
}

// Transport is what a Gate needs of the transport that it wraps.
type Transport interface {
	raft.Transport
	raft.WithPreVote
}

// Config connects a Gate to its group.
type Config struct {
	// CheckReserve is that of the node's store.
	CheckReserve func(bytes int64, share float64) error
	// Committed returns the commit index that followers may be told, or 0 unless this node leads in
	// the term.
	Committed func(term uint64) uint64
}

// Gate is a Transport that is safe for concurrent use. It must be closed.
type Gate struct {
	Transport

	cfg      Config
	admitted chan raft.RPC
	stop     chan struct{}
	closing  sync.Once
	work     sync.WaitGroup

	refusedAt    atomic.Pointer[time.Time] // nil once something was taken since
	unresponsive sync.Map                  // has the nodes whose last heartbeat failed

	lastRefused request // only run uses it
}

// request identifies the entries of an AppendEntries request.
type request struct{ term, last uint64 }

// New wraps a group's transport.
func New(t Transport, cfg Config) *Gate {
	g := &Gate{Transport: t, cfg: cfg, admitted: make(chan raft.RPC), stop: make(chan struct{})}
	g.work.Go(g.run)
	return g
}

// Consumer returns the incoming requests that were not refused.
func (g *Gate) Consumer() <-chan raft.RPC { return g.admitted }

func (g *Gate) run() {
	for incoming := g.Transport.Consumer(); ; {
		select {
		case rpc := <-incoming:
			if g.refuses(rpc) {
				continue
			}
			select {
			case g.admitted <- rpc:
			case <-g.stop:
				return
			}
		case <-g.stop:
			return
		}
	}
}

// refuses reports whether a request is kept from the library, and then responds to it.
func (g *Gate) refuses(rpc raft.RPC) bool {
	req, ok := rpc.Command.(*raft.AppendEntriesRequest)
	if !ok || len(req.Entries) == 0 || planted.On(planted.FullDiskAppends) {
		return false
	}
	this := request{req.Term, req.Entries[len(req.Entries)-1].Index}
	committed := this.last <= req.LeaderCommitIndex
	// Entries that are still uncommitted when they come again have found no quorum without this replica.
	admitted := g.admits(req.Entries, !committed && this == g.lastRefused)
	if g.Note(admitted); admitted {
		return false
	}
	delay := refusalDelay
	if !committed && this != g.lastRefused {
		delay = quorumDelay
	}
	g.lastRefused = this
	g.work.Go(func() {
		select {
		case <-time.After(delay):
		case <-g.stop:
		}
		rpc.Respond(&raft.AppendEntriesResponse{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}, Term: req.Term}, errNoSpace)
	})
	return true
}

func (g *Gate) admits(entries []*raft.Log, needed bool) bool {
	var bytes int64
	for _, e := range entries {
		bytes += int64(len(e.Data))
	}
	switch {
	case g.fits(bytes, recordShare):
		return true
	case bytes <= maxCommandBytes && !haveRows(entries):
		return needed || g.fits(0, commandShare) // the first check has counted the bytes
	}
	return needed && g.fits(0, neededShare)
}

// fits leaves errors other than a full disk to the write that follows.
func (g *Gate) fits(bytes int64, share float64) bool {
	return !errors.Is(g.cfg.CheckReserve(bytes, share), storage.ErrDiskFull)
}

func haveRows(entries []*raft.Log) bool {
	for _, e := range entries {
		if e.Type != raft.LogCommand {
			continue
		}
		if p, err := entry.Parse(e.Data); err == nil && len(p.Rows) > 0 {
			return true
		}
	}
	return false
}

// Note records that entries or a snapshot were taken, or else refused for lack of space.
func (g *Gate) Note(taken bool) {
	if !taken {
		now := time.Now()
		g.refusedAt.Store(&now)
	} else if g.refusedAt.Load() != nil {
		g.refusedAt.Store(nil)
	}
}

// Refused returns the time of the last refusal. It returns false if something was taken since.
func (g *Gate) Refused() (time.Time, bool) {
	if at := g.refusedAt.Load(); at != nil {
		return *at, true
	}
	return time.Time{}, false
}

// AppendEntries is the leader's side. The caller repeats a refused request unchanged, so its commit
// index is brought up to date here: the follower learns from it whether the group needs it.
func (g *Gate) AppendEntries(id raft.ServerID, to raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	err := g.Transport.AppendEntries(id, to, args, resp)
	switch heartbeat := args.PrevLogEntry == 0 && len(args.Entries) == 0; {
	case heartbeat && err == nil:
		g.unresponsive.Delete(string(id))
	case heartbeat:
		g.unresponsive.Store(string(id), struct{}{})
	case err != nil && strings.Contains(err.Error(), errNoSpace.Error()):
		last := args.PrevLogEntry + uint64(len(args.Entries))
		args.LeaderCommitIndex = max(args.LeaderCommitIndex, min(g.cfg.Committed(args.Term), last))
	}
	return err
}

// Unresponsive reports whether the last heartbeat that this node sent to another has failed.
func (g *Gate) Unresponsive(node string) bool {
	_, failed := g.unresponsive.Load(node)
	return failed
}

// Close also closes the wrapped transport, if that can be closed.
func (g *Gate) Close() (err error) {
	g.closing.Do(func() {
		close(g.stop)
		g.work.Wait()
		if c, ok := g.Transport.(raft.WithClose); ok {
			err = c.Close()
		}
	})
	return err
}
