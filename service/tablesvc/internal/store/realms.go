package store

import (
	"context"

	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/stream"
)

// Realms returns the accounts and regions that have, or once had, a table.
func (s *Store) Realms(ctx context.Context) (realms []stream.Realm, err error) {
	err = eachPage(ctx, s.cfg.KV, registry, kv.Range{}, func(rows []kv.Item) error {
		for _, row := range rows {
			// The names differ for an account and region that have since become the cluster's own.
			if realm := s.realmOf(kv.Partition(row.Key)); s.partitionOf(realm) == kv.Partition(row.Key) {
				realms = append(realms, realm)
			}
		}
		return nil
	})
	return realms, err
}
