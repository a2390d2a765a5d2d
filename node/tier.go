package node

import (
	"context"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/core/tier"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/node/internal/tiercheck"
	"github.com/runnel-io/runnel/objectstore"
	"github.com/runnel-io/runnel/storage"
)

// tiering is a node's access to tiered storage.
type tiering struct {
	shared *tiercheck.SharedStore
	// These are nil without Config.TierTo.
	folder *objectstore.Folder
	client *tier.Client
}

// openTier runs before any group opens, so that nothing is written to a wrong location.
func (n *Node) openTier(ctx context.Context) (err error) {
	var (
		store    tier.Store
		location string
	)
	if n.cfg.TierTo != "" {
		n.tier.folder, err = objectstore.OpenFolder(ctx, objectstore.Config{Location: n.cfg.TierTo, Setting: "--tier-to", Roots: n.cfg.Delivery.Roots})
		if err != nil {
			return err
		}
		store, location = n.tier.folder, n.tier.folder.String()
	}
	err = tiercheck.Location(ctx, n.store, store, location, func() ([]tier.Ref, error) { return broker.SampleEvicted(n.store) })
	if err != nil {
		return err
	}
	n.tier.shared = tiercheck.NewSharedStore(store)
	if store != nil {
		n.tier.client = tier.NewClient(n.tier.shared, n.memory.Share(memory.RecordCache).Max()/2)
		n.log.Info("tiered storage is on", "location", location, "local_age", n.cfg.Broker.TierLocalAge, "local_bytes", n.cfg.Broker.TierLocalBytes)
	}
	return nil
}

// SettleTier records where a restored store has its tiered objects, so that a node does not start on
// it with a Config.TierTo that lacks them.
func SettleTier(store *storage.Store, location string) error {
	return tiercheck.Remember(store, location)
}

func (t *tiering) close() error {
	t.client.Close()
	if t.folder == nil {
		return nil
	}
	return t.folder.Close()
}
