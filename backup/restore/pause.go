package restore

import (
	"cmp"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/delivery/paused"
)

// pauseDelivery pauses all delivery streams and channels in the store, and returns their number.
// Otherwise a restored copy would write to the destinations of the cluster that was backed up.
func (b *building) pauseDelivery() (int, error) {
	ids, err := metadata.DeliveryIDs(b.store)
	if err != nil || len(ids) == 0 {
		return 0, err
	}
	before, err := b.pausedBefore()
	if err != nil {
		return 0, err
	}
	set := make(paused.Set, len(ids))
	for _, id := range ids {
		set[id] = cmp.Or(before[id], paused.ByRestore) // a user's pause must outlast "runnel cluster resume"
	}
	value, err := set.Encode()
	if err != nil {
		return 0, err
	}
	return len(ids), b.setDocument(paused.Document, value)
}

func (b *building) setDocument(name string, value []byte) error {
	doc := metadata.Document{Name: name, Version: 1, Value: value, ChangedMs: b.Now().UnixMilli()}
	batch := b.store.NewBatch()
	defer batch.Close()
	batch.Set(doc.Row())
	return batch.Commit(true)
}

// pausedBefore returns the delivery streams that were paused when the backup was taken.
func (b *building) pausedBefore() (paused.Set, error) {
	meta := metadata.New(metadata.Config{Logger: b.Logger})
	if err := meta.Restore(b.store); err != nil {
		return nil, err
	}
	if doc, ok := meta.Document(paused.Document); ok {
		return paused.Decode(doc.Value)
	}
	return paused.Set{}, nil
}
