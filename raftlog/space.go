package raftlog

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/hashicorp/raft"

	"github.com/runnel-io/runnel/raftlog/internal/spacegate"
	"github.com/runnel-io/runnel/raftlog/snapshot"
	"github.com/runnel-io/runnel/storage"
)

// gatedTransport puts a spacegate.Gate before each data group.
type gatedTransport struct {
	Transport

	host *Host
}

// Group implements Transport.
func (t gatedTransport) Group(id GroupID) (raft.Transport, error) {
	peers, err := t.Transport.Group(id)
	gateable, ok := peers.(spacegate.Transport) // the group rejects any other
	if err != nil || !ok || id == MetadataGroup {
		return peers, err
	}
	gate := spacegate.New(gateable, spacegate.Config{
		CheckReserve: t.host.cfg.Store.CheckReserve,
		Committed:    func(term uint64) uint64 { return t.host.committedIn(id, term) },
	})
	t.host.gates.Store(id, gate)
	return gate, nil
}

// closeGates closes the gates of groups that failed to start. The others have closed their own.
func (h *Host) closeGates() (err error) {
	for _, gate := range h.gates.Range {
		err = errors.Join(err, gate.(*spacegate.Gate).Close())
	}
	return err
}

// committedIn returns the commit index that followers may be told, or 0 unless this node leads in
// the term.
func (h *Host) committedIn(id GroupID, term uint64) uint64 {
	g := h.group(id)
	if g == nil {
		return 0
	}
	index := g.logs.Synced(g.Committed())
	if !g.leadsIn(term) { // after reading the index, which a later leader may have raised over other entries
		return 0
	}
	return index
}

// gate returns nil for the metadata group and on a node without peers.
func (g *Group) gate() *spacegate.Gate {
	stored, _ := g.host.gates.Load(g.id)
	gate, _ := stored.(*spacegate.Gate)
	return gate
}

// spoolIfSpace spools a snapshot, and notes whether the disk had room for it.
func (g *Group) spoolIfSpace(ctx context.Context, r io.Reader) (s *snapshot.Spool, err error) {
	if err = g.host.cfg.Store.CheckReserve(0, spacegate.SnapshotShare(g.id)); err == nil {
		s, err = g.snaps.Spool(ctx, r)
	}
	if gate := g.gate(); gate != nil && (err == nil || errors.Is(err, storage.ErrDiskFull)) {
		gate.Note(err == nil)
	}
	return s, err
}

// WaitsForSpace reports whether this replica has a leader whose last entries or snapshot it refused
// for lack of disk space, and when it did. The leader keeps trying.
func (g *Group) WaitsForSpace() (refusedAt time.Time, waits bool) {
	gate, leader := g.gate(), g.LeaderID()
	if gate == nil || leader == "" || leader == g.host.cfg.NodeID {
		return time.Time{}, false
	}
	return gate.Refused()
}

// Unresponsive reports whether a member of a data group failed to respond to the last heartbeat that
// this node sent as the leader.
func (g *Group) Unresponsive(node string) bool {
	gate := g.gate()
	return gate != nil && gate.Unresponsive(node)
}
