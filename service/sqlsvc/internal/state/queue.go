package state

import "github.com/runnel-io/runnel/service/sqlsvc/internal/value"

// Queue is a double-ended queue in a ring buffer that grows and shrinks. The zero value is empty.
type Queue[T any] struct {
	ring         []T // its length is zero or a power of two
	head, length uint32
}

// Len returns the number of elements.
func (q *Queue[T]) Len() int { return int(q.length) }

// At returns the element that is i places from the front. It is valid until the queue changes.
func (q *Queue[T]) At(i int) *T { return &q.ring[(int(q.head)+i)&(len(q.ring)-1)] }

// Push adds an element at the back.
func (q *Queue[T]) Push(element T) {
	if q.Len() == len(q.ring) {
		q.resize(max(2, 2*len(q.ring)))
	}
	*q.At(q.Len()) = element
	q.length++
}

// Pop removes and returns the oldest element.
func (q *Queue[T]) Pop() T {
	slot := q.At(0)
	q.head++
	return q.take(slot)
}

// PopBack removes and returns the newest element.
func (q *Queue[T]) PopBack() T { return q.take(q.At(q.Len() - 1)) }

func (q *Queue[T]) take(slot *T) (element T) {
	element, *slot = *slot, element
	if q.length--; len(q.ring) > 16 && q.Len() < len(q.ring)/4 {
		q.resize(len(q.ring) / 2)
	}
	return element
}

func (q *Queue[T]) resize(capacity int) {
	ring := make([]T, capacity)
	for i := range q.Len() {
		ring[i] = *q.At(i)
	}
	q.ring, q.head = ring, 0
}

// Values is a queue that keeps clones of values and charges for them. Rows of one width are stored
// one after another, so they need no allocation of their own.
type Values struct{ queue Queue[value.Value] }

// Len returns the number of values.
func (q *Values) Len() int { return q.queue.Len() }

// At returns the value that is i places from the front.
func (q *Values) At(i int) value.Value { return *q.queue.At(i) }

// Push adds values at the back.
func (q *Values) Push(m *Meter, values ...value.Value) {
	for _, v := range values {
		size := queuedSize(v)
		if m.Charge(size); size > valueSlotSize {
			v = v.Clone()
		}
		q.queue.Push(v)
	}
}

// Pop removes and returns the oldest value.
func (q *Values) Pop(m *Meter) value.Value {
	v := q.queue.Pop()
	m.Refund(queuedSize(v))
	return v
}

// PopBack removes the newest value.
func (q *Values) PopBack(m *Meter) { m.Refund(queuedSize(q.queue.PopBack())) }

// PopRow moves the oldest values to row.
func (q *Values) PopRow(m *Meter, row []value.Value) {
	for i := range row {
		row[i] = q.Pop(m)
	}
}

// ReadRow copies the row with the given index to row, whose length is the width of all rows.
func (q *Values) ReadRow(index int, row []value.Value) {
	for i := range row {
		row[i] = q.At(index*len(row) + i)
	}
}

// AppendRow appends the encoding of the row with the given index.
func (q *Values) AppendRow(b []byte, index, width int) []byte {
	for i := range width {
		b = value.Append(b, q.At(index*width+i))
	}
	return b
}

// Clear removes all values.
func (q *Values) Clear(m *Meter) {
	for i := range q.Len() {
		m.Refund(queuedSize(q.At(i)))
	}
	*q = Values{}
}

const valueSlotSize = 24 // SlotSize of a value.Value

func queuedSize(v value.Value) int {
	if v.Text() == "" && v.Fields() == nil {
		return valueSlotSize
	}
	return valueSlotSize + Payload(v)
}
