package shardlog

import (
	"errors"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/storage"
)

// get reads one row and copies its value.
func get(r storage.Reader, k []byte) (value []byte, ok bool, err error) {
	v, closer, err := r.Get(k)
	if errors.Is(err, storage.ErrNotFound) {
		return nil, false, nil
	}
	if err != nil {
		return nil, false, err
	}
	value = slices.Clone(v)
	return value, true, closer.Close()
}

// scan calls f for each row in [lo, hi). Key and value are f's for the call.
func scan(r storage.Reader, lo, hi []byte, f func(k, v []byte) error) (err error) {
	it, err := r.NewIter(lo, hi)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	for ok := it.First(); ok; ok = it.Next() {
		v, err := it.ValueAndErr()
		if err == nil {
			err = f(it.Key(), v)
		}
		if err != nil {
			return err
		}
	}
	return it.Error()
}

// overlay holds the small rows that the batch under way has set (or, as nil,
// deleted): Apply must see its own effects, whatever entries happen to share a
// batch, or replicas would differ.
type overlay struct {
	latest map[string][]byte
	recent []row // that are not in latest yet: most batches never look
}

// set and delete keep key and value, which must not change.
func (o *overlay) set(b *storage.Batch, k, v []byte) {
	o.recent = append(o.recent, row{k, v})
	b.Set(k, v)
}

func (o *overlay) delete(b *storage.Batch, k []byte) {
	o.recent = append(o.recent, row{k, nil})
	b.Delete(k)
}

// rows tells all by their keys. A nil overlay has none.
func (o *overlay) rows() map[string][]byte {
	if o == nil {
		return nil
	}
	if o.latest == nil && len(o.recent) > 0 {
		o.latest = map[string][]byte{}
	}
	for _, r := range o.recent {
		o.latest[string(r.key)] = r.value
	}
	o.recent = o.recent[:0]
	return o.latest
}

func (o *overlay) get(r storage.Reader, k []byte) ([]byte, bool, error) {
	if v, ok := o.rows()[string(k)]; ok {
		return v, v != nil, nil
	}
	return get(r, k)
}

type row struct{ key, value []byte }

// first returns at most limit rows of [lo, hi) in order, as they will be after
// the batch.
func (o *overlay) first(r storage.Reader, lo, hi []byte, limit int) ([]row, error) {
	var rows []row
	over, stored := o.rows(), 0
	err := scan(r, lo, hi, func(k, v []byte) error {
		if _, hidden := over[string(k)]; hidden {
			return nil
		}
		rows = append(rows, row{slices.Clone(k), slices.Clone(v)})
		if stored++; stored == limit {
			return errEnough
		}
		return nil
	})
	if err != nil && !errors.Is(err, errEnough) {
		return nil, err
	}
	for k, v := range over { // sorted below
		if v != nil && k >= string(lo) && k < string(hi) {
			rows = append(rows, row{[]byte(k), v})
		}
	}
	slices.SortFunc(rows, func(a, b row) int { return strings.Compare(string(a.key), string(b.key)) })
	return rows[:min(limit, len(rows))], nil
}

var errEnough = errors.New("enough rows")
