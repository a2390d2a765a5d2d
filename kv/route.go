package kv

import (
	"context"
	"errors"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/kv/internal/rowform"
	"github.com/runnel-io/runnel/kv/internal/slots"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// moveWait is how long a request waits for a partition that is moving. It outlasts a move that times out,
// and the election of another mover.
const moveWait = 10 * time.Second

// errMoved is a group's response for a partition that it does not serve. Its code keeps
// cluster.AtLeader from asking the same group again. Callers of the Store never see it.
var errMoved = stream.Errorf(stream.CodeShardClosed, "this key-value group does not serve the partition")

func (s *Store) table() slots.Table { return slots.ReadTable(s.cluster.Metadata(), kindID) }

// Locate returns the store's cluster and, if the store is in use, the Raft group of a partition. The
// group can change, and this node may learn of that late.
func (s *Store) Locate(p Partition) (c *cluster.Cluster, group uint32, ok bool) {
	group, ok = GroupOf(s.cluster.Metadata(), p)
	return s.cluster, group, ok
}

// GroupOf returns the group of a partition according to the metadata, or false if the store is unused.
func GroupOf(meta *metadata.Machine, p Partition) (group uint32, ok bool) {
	t := slots.ReadTable(meta, kindID)
	return t.Group(rowform.SlotOf(p)), t.InitialGroups() > 0
}

// follow calls f with the group of a partition, and again while that group does not serve it. The store
// must be in use.
func follow[T any](ctx context.Context, s *Store, p Partition, f func(group uint32) (T, error)) (T, error) {
	var waited time.Duration
	for attempt := 1; ; attempt++ {
		_, group, _ := s.Locate(p)
		result, err := f(group)
		if !errors.Is(err, errMoved) {
			return result, err
		}
		pause := retry.Backoff(2*time.Millisecond, 100*time.Millisecond, attempt)
		if waited += pause; waited > moveWait || !retry.Sleep(ctx, pause) {
			return result, stream.Errorf(stream.CodeUnavailable,
				"no key-value group serves partition %s (slot %d), so nothing was applied; if this lasts, run `runnel cluster status` for the cause",
				p, rowform.SlotOf(p))
		}
	}
}

// slot returns the replica's state of a slot, as of the last published batch.
func (r *replica) slot(slot uint32) rowform.Slot {
	return r.store.table().State(*r.machine.publishedSlots.Load(), r.group.ID, slot)
}

func (r *replica) serves(p Partition) bool { return r.slot(rowform.SlotOf(p)).Phase == rowform.Serving }

// readPartition is readAt for a partition, which the group must serve.
func readPartition[T any](ctx context.Context, s *Store, group uint32, p Partition, read func(*replica, storage.Reader) (T, error)) (T, error) {
	serving := func(state rowform.Slot) bool {
		return state.Phase == rowform.Serving || planted.On(planted.KVOldCopyRead)
	}
	return readSlot(ctx, s, slots.Route{Slot: rowform.SlotOf(p), Group: group}, serving, read)
}

// readSlot is readAt, but returns errMoved unless the slot is in one acceptable state throughout the read.
func readSlot[T any](ctx context.Context, s *Store, at slots.Route, acceptable func(rowform.Slot) bool, read func(*replica, storage.Reader) (T, error)) (T, error) {
	var held bool
	result, err := readAt(ctx, s, at.Group, func(r *replica, from storage.Reader) (result T, err error) {
		before := r.slot(at.Slot)
		if !acceptable(before) {
			return result, nil
		}
		if result, err = read(r, from); err != nil {
			return result, err
		}
		// Rows change before the state is published, so this check reads the disk. States never repeat.
		var after rowform.Slot
		_, err = rowform.Load(from, rowform.SlotKey(at.Group, at.Slot), &after)
		held = after == before
		return result, err
	})
	if err == nil && !held {
		var none T
		return none, errMoved
	}
	return result, err
}
