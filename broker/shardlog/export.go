package shardlog

import (
	"fmt"

	"github.com/runnel-io/runnel/broker/internal/segmentscan"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
)

// Spans are the keys of the group's state: small rows first, blocks last.
func (m *Machine) Spans() []storage.Span {
	bounds := []func(uint32) (lo, hi []byte){
		key.GroupStateBounds, key.ShardBounds, key.AllSegmentsBounds, key.AllSegmentShardBounds, key.AllShardSegmentBounds,
		key.AllConsumerGroupBounds, key.AllCheckpointBounds, key.ProducerBounds, key.AllBlockBounds,
	}
	spans := make([]storage.Span, len(bounds))
	for i, f := range bounds {
		spans[i].Lo, spans[i].Hi = f(m.group)
	}
	return spans
}

// Export tells all rows of the group as they are in r. Blocks from the next
// position on belong to entries that were not applied, and are left out.
func (m *Machine) Export(r storage.Reader, each func(key, value []byte) error) error {
	return m.ExportOutside(r, nil, each)
}

// ExportOutside is Export without the rows in kept.
func (m *Machine) ExportOutside(r storage.Reader, kept []storage.Span, each func(key, value []byte) error) error {
	state, err := m.stateIn(r)
	if err != nil {
		return fmt.Errorf("export group %d: %w", m.group, err)
	}
	spans := m.Spans()
	for i, s := range spans {
		scan := scan
		if i == len(spans)-1 {
			scan = segmentscan.Applied(state.next)
		} else if i == len(spans)-2 && planted.On(planted.WindowLost) {
			continue
		}
		for _, s := range s.Without(kept) {
			if err := scan(r, s.Lo, s.Hi, each); err != nil {
				return fmt.Errorf("export group %d: %w", m.group, err)
			}
		}
	}
	return nil
}

// stateIn is the group's state as it is in r.
func (m *Machine) stateIn(r storage.Reader) (groupState, error) {
	v, ok, err := get(r, key.GroupState(m.group, groupRow))
	if err != nil || !ok {
		return groupState{next: 1}, err
	}
	return decodeGroup(v)
}
