package tierstate

import (
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// Rows is the batch that applies an entry. Reads see the batch's earlier writes.
type Rows interface {
	Get(k []byte) (v []byte, ok bool, err error)
	Values(lo, hi []byte) ([][]byte, error)
	Set(k, v []byte)
	Delete(k []byte)
}

// LateUploadMs is the time between the two deletions of an abandoned object. It must be well above
// the time limit of an upload.
const LateUploadMs = 3_600_000

// Update applies one entry to the rows of a group. The methods that are named after an Op report
// whether they took effect. Errors are sticky, and Finish returns the first.
type Update struct {
	rows    Rows
	group   uint32
	totals  Totals
	changed bool
	err     error
}

// NewUpdate begins an update, which Finish must end.
func NewUpdate(rows Rows, group uint32) *Update {
	u := &Update{rows: rows, group: group}
	v, ok, err := rows.Get(key.GroupState(group, totalsRow))
	if u.err = err; ok && err == nil {
		u.totals, u.err = decodeTotals(v)
	}
	return u
}

// Finish writes the totals. An error must halt the group.
func (u *Update) Finish() error {
	switch k := key.GroupState(u.group, totalsRow); {
	case !u.changed:
	case u.totals == Totals{}:
		u.rows.Delete(k)
	default:
		u.rows.Set(k, u.totals.encode())
	}
	return u.err
}

// Begin adds an object, unless its segment and stream have one. The segment must be closed.
func (u *Update) Begin(o Object) bool {
	if _, taken := u.get(o); taken || o.State != Uploading {
		return false
	}
	u.put(o)
	return true
}

// Commit replaces an announced object by o, which describes its contents.
func (u *Update) Commit(o Object) bool {
	old, ok := u.current(o)
	if !ok && planted.On(planted.TierLateCommit) {
		old, ok = o, u.Begin(o)
	}
	if !ok || old.State != Uploading || o.First == 0 {
		return false
	}
	u.remove(old)
	o.State = Stored
	u.put(o)
	return true
}

// Evict makes a segment's objects the only copy of its records, if they have all of the given
// shards. The caller must then remove the segment in the same batch.
func (u *Update) Evict(s SegmentID, live []stream.ShardID) bool {
	objects := u.list(uploadBounds(u.group, s))
	stored := map[stream.StreamID]ShardFilter{}
	for _, o := range objects {
		if o.State == Stored {
			stored[o.Stream] = o.Shards
		}
	}
	for _, id := range live {
		if !stored[id.Stream].MayHave(id.Index) && !planted.On(planted.TierEvictEarly) {
			return false
		}
	}
	for _, o := range objects {
		if o.State == Stored {
			u.remove(o)
			o.State = Evicted
			u.put(o)
		}
	}
	return true
}

// Discard gives up an object of a segment that the replicas still have.
func (u *Update) Discard(o Object) bool {
	o, ok := u.current(o)
	if ok = ok && (o.State == Uploading || o.State == Stored); ok {
		u.release(o)
	}
	return ok
}

// Expire gives up an evicted object if none of its records can be read any more.
func (u *Update) Expire(o Object, h Horizons) bool {
	o, ok := u.current(o)
	if ok = ok && o.State == Evicted && (h.expired(o) || planted.On(planted.TierStaleExpiry)); ok {
		u.release(o)
	}
	return ok
}

// Lose makes readers and backups pass over an evicted object.
func (u *Update) Lose(o Object) bool {
	o, ok := u.current(o)
	if ok = ok && o.State == Evicted && !o.Lost(); ok {
		u.remove(o)
		o.Bytes, o.IndexBytes, o.Sum = 0, 0, 0
		u.put(o)
	}
	return ok
}

// Forget records that an object was deleted at nowMs.
func (u *Update) Forget(o Object, nowMs int64) bool {
	o, ok := u.current(o)
	if !ok || o.State != Abandoned && o.State != Garbage {
		return false
	}
	u.remove(o)
	if o.State == Abandoned && !planted.On(planted.TierDeleteOnce) {
		o.State, o.DueMs = Garbage, nowMs+LateUploadMs
		u.put(o)
	}
	return true
}

// DropSegment gives up the objects of a segment that is being removed, except evicted ones.
func (u *Update) DropSegment(s SegmentID) {
	for _, o := range u.list(uploadBounds(u.group, s)) {
		u.release(o)
	}
}

// Disown forgets all objects except the evicted ones, without deleting any. It is for a restore or
// a recovery, after which the state is an old copy: the original may have evicted or deleted them.
func (u *Update) Disown() {
	for _, table := range []string{garbageTable, uploadTable} {
		for _, o := range u.list(tableBounds(u.group, table)) {
			u.remove(o)
		}
	}
}

// release queues an object for deletion.
func (u *Update) release(o Object) {
	u.remove(o)
	queued := Object{State: Garbage, Owner: o.Owner, Stream: o.Stream, Segment: o.Segment, Attempt: o.Attempt}
	if o.State == Uploading {
		queued.State = Abandoned
	}
	u.put(queued)
}

// current returns the row of o, and whether it is still the same attempt in the same state.
func (u *Update) current(o Object) (Object, bool) {
	row, ok := u.get(o)
	return row, ok && row.State == o.State && row.Attempt == o.Attempt && row.Owner == o.Owner
}

func (u *Update) get(o Object) (row Object, ok bool) {
	if u.err != nil {
		return row, false
	}
	v, ok, err := u.rows.Get(o.key(u.group))
	if u.err = err; ok && err == nil {
		row, u.err = decodeObject(v)
	}
	return row, ok && u.err == nil
}

func (u *Update) list(lo, hi []byte) []Object {
	if u.err != nil || u.totals == (Totals{}) {
		return nil
	}
	var values [][]byte
	values, u.err = u.rows.Values(lo, hi)
	objects := make([]Object, len(values))
	for i := 0; i < len(values) && u.err == nil; i++ {
		objects[i], u.err = decodeObject(values[i])
	}
	if u.err != nil {
		return nil
	}
	return objects
}

func (u *Update) put(o Object) {
	u.rows.Set(o.key(u.group), o.encode())
	u.totals.count(o, 1)
	u.changed = true
}

func (u *Update) remove(o Object) {
	u.rows.Delete(o.key(u.group))
	u.totals.count(o, -1)
	u.changed = true
}
