package kv

import (
	"fmt"
	"sync/atomic"

	"github.com/runnel-io/runnel/kv/internal/rowform"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
)

// machine is the state machine of one key-value group. It keeps only the group's counters and
// slot states in memory. Readers use the store directly, where each batch of entries appears
// atomically.
type machine struct {
	group uint32
	store storage.Reader

	// Used only by the goroutine that applies entries.
	state   rowform.Group
	slots   map[uint32]rowform.Slot // replaced, never modified
	pending progress

	revision       atomic.Uint64 // state.revision, once published
	publishedSlots atomic.Pointer[map[uint32]rowform.Slot]
	// observer, if set, is called after each batch is stored. It must not block. A replica sets it
	// while entries are already being applied.
	observer atomic.Pointer[func(progress)]
}

// progress describes a batch of entries that was applied.
type progress struct {
	index    uint64     // of the last entry
	bytes    int        // of the commands
	outboxes []outboxID // that may have changed
}

func newMachine(group uint32, store storage.Reader) *machine {
	m := &machine{group: group, store: store, slots: map[uint32]rowform.Slot{}}
	m.publish()
	return m
}

func (m *machine) publish() {
	m.revision.Store(m.state.Revision)
	m.publishedSlots.Store(new(m.slots))
}

// Restore implements raftlog.StateMachine.
func (m *machine) Restore(r storage.Reader) error {
	m.state, m.pending = rowform.Group{}, progress{}
	_, err := rowform.Load(r, rowform.GroupKey(m.group), &m.state)
	if err == nil {
		m.slots, err = rowform.LoadSlots(r, m.group)
	}
	if err != nil {
		return fmt.Errorf("restore key-value group %d: %w", m.group, err)
	}
	m.publish()
	return nil
}

// ApplyBatch implements raftlog.StateMachine.
func (m *machine) ApplyBatch(b *storage.Batch, entries []raftlog.Committed) ([]any, error) {
	a := newApplier(m, b)
	results := make([]any, len(entries))
	for i, e := range entries {
		c, err := decodeCommand(e.Command)
		if err == nil {
			results[i], err = c.apply(a)
		}
		if err != nil {
			return nil, fmt.Errorf("apply entry %d of key-value group %d: %w", e.Index, m.group, err)
		}
		m.pending.bytes += len(e.Command)
	}
	a.finish()
	m.state, m.slots, m.pending.outboxes = a.state, a.slots, a.loaded
	return results, nil
}

// Published implements raftlog.StateMachine.
func (m *machine) Published(index uint64) {
	m.publish()
	m.pending.index = index
	if observe := m.observer.Load(); observe != nil {
		(*observe)(m.pending)
	}
	m.pending = progress{}
}

// Spans implements raftlog.StateMachine.
func (m *machine) Spans() []storage.Span {
	return []storage.Span{rowform.Span(key.GroupStateBounds(m.group)), rowform.Span(key.KVBounds(m.group))}
}

// Export implements raftlog.StateMachine. It verifies each row, so that a snapshot does not spread
// corruption to other replicas.
func (m *machine) Export(r storage.Reader, each func(k, v []byte) error) error {
	for _, span := range m.Spans() {
		err := rowform.Scan(r, span, false, func(k, v []byte) error {
			if err := rowform.Check(k, v); err != nil {
				return err
			}
			return each(k, v)
		})
		if err != nil {
			return fmt.Errorf("export key-value group %d: %w", m.group, err)
		}
	}
	return nil
}

// Progress implements kind.Machine. The store keeps no time.
func (m *machine) Progress() (next uint64, timeMs int64) { return m.revision.Load() + 1, 0 }
