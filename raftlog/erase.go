package raftlog

import (
	"errors"
	"fmt"

	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/raftlog/internal/history"
	"github.com/runnel-io/runnel/raftlog/logstore"
	"github.com/runnel-io/runnel/raftlog/snapshot"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
)

// Has tells whether this node has data of a group: entries, or state.
func (h *Host) Has(id GroupID) (bool, error) {
	applied, _, err := snapshot.Load(h.cfg.Store, id)
	if err != nil && !errors.Is(err, storage.ErrCorrupt) {
		return false, fmt.Errorf("look for group %d: %w", id, err)
	}
	if err != nil || applied.Index > 0 {
		return true, nil
	}
	it, err := h.cfg.Store.NewIter(key.LogBounds(id))
	if err != nil {
		return false, fmt.Errorf("look for group %d: %w", id, err)
	}
	has := it.First()
	if err := errors.Join(it.Error(), it.Close()); errors.Is(err, storage.ErrCorrupt) {
		return true, nil
	} else if err != nil {
		return false, fmt.Errorf("look for group %d: %w", id, err)
	}
	return has, nil
}

// Erase removes the log and the state of a group that is not open here, whole
// or not at all. It is for a replica that its group no longer counts. Term and vote
// stay, and where the log ended: see owed. It may be repeated.
func (h *Host) Erase(id GroupID, sm StateMachine) error {
	if err := h.reserve(id); err != nil {
		return fmt.Errorf("erase group %d: %w", id, err)
	}
	defer func() { h.settle(id, nil) }()
	owed, err := h.owed(id)
	if err != nil {
		owed = logstore.Place{} // it is erased because it is damaged
	}
	if id == MetadataGroup {
		return h.eraseMetadata(sm, owed)
	}
	suspect := snapshot.Suspect(h.cfg.Store, id)
	err = logstore.Forget(h.cfg.Store, id, func(b *storage.Batch, end logstore.Place) {
		if owed.Before(end) {
			owed = end
		}
		for _, s := range sm.Spans() {
			b.DeleteRange(s.Lo, s.Hi)
		}
		h.forget(b, id)
		snapshot.PutErased(b, id, snapshot.State{Index: owed.Index, Term: owed.Term})
	})
	if err == nil && suspect {
		err = excise(h.cfg.Store, id)
	}
	if err != nil {
		return fmt.Errorf("erase group %d: %w", id, err)
	}
	h.cfg.Store.Pass(fault.Erased, id)
	return nil
}

// eraseMetadata takes several steps. After a crash between them the replica is marked as incomplete.
func (h *Host) eraseMetadata(sm StateMachine, owed logstore.Place) error {
	commit := func(write func(*storage.Batch)) error {
		b := h.cfg.Store.NewBatch()
		defer b.Close()
		write(b)
		return b.Commit(true)
	}
	if err := snapshot.MarkIncomplete(h.cfg.Store, MetadataGroup); err != nil {
		return err
	}
	err := logstore.Reset(h.logConfig(MetadataGroup, 0, func() uint64 { return 0 }), func(end logstore.Place) (uint64, error) {
		if owed.Before(end) {
			owed = end
		}
		return owed.Term, commit(func(b *storage.Batch) {
			snapshot.PutErased(b, MetadataGroup, snapshot.State{Index: owed.Index, Term: owed.Term})
		})
	})
	if err := errors.Join(err, h.cfg.Store.Excise(sm.Spans()...)); err != nil {
		return fmt.Errorf("erase the metadata replica: %w", err)
	}
	return commit(func(b *storage.Batch) { h.forget(b, MetadataGroup) })
}

// forget removes how far a replica had come, and notes that it was erased on purpose. Its peers will
// show that it lacks what it has acknowledged, which must not count as a rollback.
func (h *Host) forget(b *storage.Batch, id GroupID) {
	snapshot.Forget(b, id)
	history.Put(b, id, history.Record{Node: h.cfg.NodeID, State: history.Erased})
}

// excise removes what of a group has tables of its own, without reading them.
func excise(store *storage.Store, id GroupID) error {
	var log, blocks storage.Span
	log.Lo, log.Hi = key.LogBounds(id)
	blocks.Lo, blocks.Hi = key.AllBlockBounds(id)
	return store.Excise(log, blocks)
}

// owed is up to where the log of this node's replica once went, and goes no more
// after Erase. Entries are committed because this replica had them, and it may be a
// member again before it has them again; or one that has missed the change still
// takes it for a member. So it votes as it would have with the log that it had: it
// helps nobody to lead, itself neither, whose log ends earlier.
func (h *Host) owed(id GroupID) (logstore.Place, error) {
	erased, err := snapshot.LoadErased(h.cfg.Store, id)
	if err != nil {
		return logstore.Place{}, err
	}
	applied, snap, err := snapshot.Load(h.cfg.Store, id)
	if err != nil {
		return logstore.Place{}, err
	}
	owed := logstore.Place{}
	for _, s := range []snapshot.State{erased, applied, snap} {
		if p := (logstore.Place{Index: s.Index, Term: s.Term}); owed.Before(p) {
			owed = p
		}
	}
	return owed, nil
}
