// Package state provides the containers that hold the windows of streaming SQL, the accounting of
// their memory, and a reader for their snapshots.
package state

import (
	"unsafe"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// Budget is the memory that the operators of one application share.
type Budget struct {
	Used, Limit int64
	// Exceeded is called when Used grows beyond Limit. It does not return.
	Exceeded func()
}

// Meter counts the bytes that one operator holds. Operators charge for the contents of containers
// and their average spare room, never for actual capacities. The count is therefore the same after
// a restore, and an application reaches its limit at the same row however often it was restarted.
type Meter struct {
	Budget     *Budget
	used, peak int64
}

// Used returns the bytes that are held.
func (m *Meter) Used() int64 { return m.used }

// Charge records that n more bytes are held.
func (m *Meter) Charge(n int) {
	m.used += int64(n)
	if m.Budget.Used += int64(n); m.Budget.Used > m.Budget.Limit {
		m.Budget.Exceeded()
	}
}

// Refund records that n bytes were released.
func (m *Meter) Refund(n int) {
	m.peak = max(m.peak, m.used)
	m.used -= int64(n)
	m.Budget.Used -= int64(n)
}

// Reset records that everything was released.
func (m *Meter) Reset() {
	m.Budget.Used -= m.used
	m.used, m.peak = 0, 0
}

// Shrunk reports whether so much was released that rebuilding the containers is worth its cost.
func (m *Meter) Shrunk() bool { return m.peak > 64<<10 && m.used < m.peak/2 }

// SlotSize returns the average memory of an element of a container that grows by doubling.
func SlotSize[T any]() int {
	var element T
	return int(unsafe.Sizeof(element)) * 3 / 2
}

// Payload returns the memory that a clone of v refers to.
func Payload(v value.Value) int { return (v.Size() - int(unsafe.Sizeof(v)) + 7) &^ 7 }

// Extend appends a zero element if id is the next index of s. It doubles a full slice, because
// append's smaller steps would copy each element about five times.
func Extend[T any](s *[]T, id int) {
	if id < len(*s) {
		return
	}
	if id == cap(*s) {
		*s = append(make([]T, 0, max(4, 2*id)), *s...)
	}
	*s = (*s)[:id+1]
}
