package definition

import (
	"context"
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/internal/resource"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/standby"
)

// Inventory lists what a stream has brought along and what it has not. It is stored because an operator
// needs it most when the source is lost.
type Inventory struct {
	Stream      string         `json:"stream"`
	Mirrored    []standby.Item `json:"mirrored,omitempty"`
	NotMirrored []standby.Item `json:"notMirrored,omitempty"`
}

var inventories = resource.Definition[Inventory]{
	Partition: partition, Kind: "inventory", Noun: "Inventory", Layout: resource.Layout[Inventory]{Global: true},
}

// Equal reports whether both list the same. other may be nil.
func (v *Inventory) Equal(other *Inventory) bool {
	return other != nil && slices.Equal(v.Mirrored, other.Mirrored) && slices.Equal(v.NotMirrored, other.NotMirrored)
}

// SetInventory replaces the inventory of a stream.
func (s *Store) SetInventory(ctx context.Context, m *Mirror, v Inventory) error {
	v.Mirrored, v.NotMirrored = bounded(v.Mirrored), bounded(v.NotMirrored)
	_, err := s.inventories.Change(ctx, global, m.ID+"/"+v.Stream, func(old *Inventory, txn *kv.Txn) (*Inventory, error) {
		if v.Equal(old) {
			return nil, resource.ErrUnchanged
		}
		return &v, s.requireMirror(ctx, txn, m)
	})
	return err
}

func bounded(items []standby.Item) (kept []standby.Item) {
	const maxItems = 200
	for _, item := range items[:min(len(items), maxItems)] {
		kept = append(kept, standby.Item{Kind: shorten(item.Kind), Name: shorten(item.Name), Reason: shorten(item.Reason)})
	}
	if len(items) > maxItems {
		kept = append(kept, standby.Item{Kind: "other", Name: fmt.Sprintf("%d more", len(items)-maxItems)})
	}
	return kept
}

// Inventories returns a mirror's inventories by stream.
func (s *Store) Inventories(ctx context.Context, m *Mirror) (map[string]Inventory, error) {
	all := map[string]Inventory{}
	for page := (resource.Page{Limit: MaxStreams}); ; {
		found, next, err := s.inventories.List(ctx, global, page, m.ID)
		for _, v := range found {
			all[v.Stream] = *v
		}
		if page.After = next; err != nil || next == "" {
			return all, err
		}
	}
}

func (s *Store) deleteInventories(ctx context.Context, txn *kv.Txn, m *Mirror) error {
	all, err := s.Inventories(ctx, m)
	for name := range all {
		if err == nil {
			err = s.inventories.In(txn).Delete(ctx, global, m.ID+"/"+name)
		}
	}
	return err
}
