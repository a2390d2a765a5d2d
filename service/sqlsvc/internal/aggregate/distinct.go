package aggregate

import (
	"maps"
	"slices"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/state"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// distinct passes each value to inner once. Values leave in any order, which inner must allow.
type distinct struct {
	groups[map[string]int64] // the occurrences of each encoded value
	inner                    Accumulator
	arg                      value.Type
	extent                   Extent
	key                      []byte
}

// The approximate memory of a small Go map, and of each entry without its key's bytes.
const mapSize, mapEntrySize = 200, 48

func (a *distinct) Open(id int) {
	a.groups.Open(id)
	a.inner.Open(id)
	a.meter.Charge(mapSize)
	a.of[id] = map[string]int64{}
}

func (a *distinct) Close(id int) {
	for key := range a.of[id] {
		a.meter.Refund(mapEntrySize + len(key))
	}
	a.meter.Refund(mapSize)
	a.inner.Close(id)
	a.groups.Close(id)
}

func (a *distinct) Add(id int, timeMs int64, v value.Value) {
	a.key = value.Append(a.key[:0], v)
	n := a.of[id][string(a.key)]
	if n == 0 {
		a.meter.Charge(mapEntrySize + len(a.key))
		a.inner.Add(id, timeMs, v)
	}
	if n == 0 || a.extent == Sliding {
		a.of[id][string(a.key)] = n + 1
	}
}

func (a *distinct) Remove(id int, v value.Value) {
	a.key = value.Append(a.key[:0], v)
	if n := a.of[id][string(a.key)]; n > 1 {
		a.of[id][string(a.key)] = n - 1
		return
	}
	delete(a.of[id], string(a.key))
	a.meter.Refund(mapEntrySize + len(a.key))
	a.inner.Remove(id, v)
}

func (a *distinct) Result(id int) (value.Value, error) { return a.inner.Result(id) }

func (a *distinct) Save(b []byte, id int) []byte {
	b = state.AppendInt(b, len(a.of[id]))
	for _, key := range slices.Sorted(maps.Keys(a.of[id])) {
		b = append(b, key...)
	}
	return b
}

func (a *distinct) Load(r *state.Reader, id int) {
	for range r.Count() {
		a.Add(id, 0, r.Value(a.arg))
	}
}
