package node

import (
	"fmt"

	"github.com/runnel-io/runnel/internal/core/damage"
	"github.com/runnel-io/runnel/node/internal/setaside"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
)

func (n *Node) files() storage.FS {
	if n.cfg.FS == nil {
		return storage.OSFS()
	}
	return n.cfg.FS
}

// openOrSetAside opens the store. Only a node that runs with peers may set a corrupt one aside.
func (n *Node) openOrSetAside(cfg storage.Config) (*storage.Store, error) {
	if n.cfg.Peer == nil {
		return storage.Open(cfg)
	}
	cfg.FS = n.files()
	store, replicated, err := setaside.Open(cfg)
	n.replicated = replicated
	return store, err
}

// quarantined is called when a replica stops because it is corrupt. The node continues if it has other
// groups to serve, or if the replica can be rebuilt. The metadata can be rebuilt only during a start.
func (n *Node) quarantined(id raftlog.GroupID, reason error) {
	n.log.Error("a group is quarantined", "group", id, "error", reason)
	survives := n.replicated || n.ready.Load()
	if id == raftlog.MetadataGroup {
		survives = n.replicated && n.open.Load() == nil
	}
	if !survives {
		n.fail(fmt.Errorf("%w: group %d is quarantined: %w", storage.ErrCorrupt, id, reason))
	}
}

// replicaCorrupt is called for a key-value row that fails its own checksum.
func (n *Node) replicaCorrupt(group uint32, err error) {
	if b := n.open.Load(); b != nil && !damage.Physical(err) {
		b.Repair().ReplicaDamaged(group, err)
	}
}

// repairHooks implements damage.Node.
type repairHooks struct{ n *Node }

func (h repairHooks) Restart(reason error, discardStore bool) {
	if discardStore {
		if err := setaside.Request(h.n.files(), StoreDir(h.n.cfg.DataDir)); err != nil {
			h.n.log.Error("cannot mark the store to be set aside", "error", err)
		}
	}
	h.n.fail(fmt.Errorf("%w: %w; start the node again to rebuild it from the other nodes", storage.ErrCorrupt, reason))
}

func (h repairHooks) Recovered() {
	if found, err := setaside.Remove(h.n.files(), StoreDir(h.n.cfg.DataDir)); found {
		h.n.log.Info("other nodes have verified their copies; removing the store that was set aside", "error", err)
	}
}
