package assembly

import (
	"errors"
	"io/fs"
	"math"

	"github.com/runnel-io/runnel/internal/core/parts"
	"github.com/runnel-io/runnel/raftlog/logstore"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
)

// StoredGroups returns the data groups that have Raft state in a store, in order. That includes erased
// replicas, which keep their term.
func StoredGroups(store *storage.Store) (groups []uint32, err error) {
	rows, err := store.NewIter(key.Stable(1, ""), key.Stable(math.MaxUint32, ""))
	if err != nil {
		return nil, err
	}
	for ok := rows.First(); ok; ok = rows.Next() {
		if id, valid := key.GroupOf(rows.Key()); valid && (len(groups) == 0 || groups[len(groups)-1] != id) {
			groups = append(groups, id)
		}
	}
	return groups, errors.Join(rows.Error(), rows.Close())
}

// forgetUnknownGroups removes what remains of the erased groups that the plan's metadata lacks. Their IDs
// will be used again, and the old term and log position would keep the new group from electing a leader.
func forgetUnknownGroups(store *storage.Store, plan *parts.Plan) error {
	groups, err := StoredGroups(store)
	if err != nil {
		return err
	}
	batch := store.NewBatch()
	defer batch.Close()
	for _, id := range groups {
		if _, known := plan.Kinds[id]; known {
			continue
		}
		if err := store.RemoveMark(logstore.MarkName(id)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		batch.DeleteRange(key.StableBounds(id))
	}
	return batch.Commit(true)
}
