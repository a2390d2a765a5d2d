// Package staterows reads the small rows of a state machine, including those that the batch being
// applied has changed.
package staterows

import (
	"errors"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/storage"
)

// Get reads one row and copies its value.
func Get(r storage.Reader, k []byte) (value []byte, ok bool, err error) {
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

// Scan calls f for each row in [lo, hi). Key and value are f's for the call.
func Scan(r storage.Reader, lo, hi []byte, f func(k, v []byte) error) (err error) {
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

// Overlay holds the small rows that the batch under way has set (or, as nil,
// deleted): Apply must see its own effects, whatever entries happen to share a
// batch, or replicas would differ.
type Overlay struct {
	latest map[string][]byte
	recent []Row // that are not in latest yet: most batches never look
}

// Set writes a row to b. It keeps k and v, which must not change.
func (o *Overlay) Set(b *storage.Batch, k, v []byte) {
	o.recent = append(o.recent, Row{k, v})
	b.Set(k, v)
}

// Delete deletes a row in b. It keeps k, which must not change.
func (o *Overlay) Delete(b *storage.Batch, k []byte) {
	o.recent = append(o.recent, Row{k, nil})
	b.Delete(k)
}

// rows tells all by their keys. A nil Overlay has none.
func (o *Overlay) rows() map[string][]byte {
	if o == nil {
		return nil
	}
	if o.latest == nil && len(o.recent) > 0 {
		o.latest = map[string][]byte{}
	}
	for _, r := range o.recent {
		o.latest[string(r.Key)] = r.Value
	}
	o.recent = o.recent[:0]
	return o.latest
}

// Get reads a row as it will be after the batch.
func (o *Overlay) Get(r storage.Reader, k []byte) ([]byte, bool, error) {
	if v, ok := o.rows()[string(k)]; ok {
		return v, v != nil, nil
	}
	return Get(r, k)
}

// Row is a key and its value.
type Row struct{ Key, Value []byte }

// First returns at most limit rows of [lo, hi) in order, as they will be after
// the batch.
func (o *Overlay) First(r storage.Reader, lo, hi []byte, limit int) ([]Row, error) {
	var rows []Row
	over, stored := o.rows(), 0
	err := Scan(r, lo, hi, func(k, v []byte) error {
		if _, hidden := over[string(k)]; hidden {
			return nil
		}
		rows = append(rows, Row{slices.Clone(k), slices.Clone(v)})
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
			rows = append(rows, Row{[]byte(k), v})
		}
	}
	slices.SortFunc(rows, func(a, b Row) int { return strings.Compare(string(a.Key), string(b.Key)) })
	return rows[:min(limit, len(rows))], nil
}

var errEnough = errors.New("enough rows")
