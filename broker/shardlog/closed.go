package shardlog

import (
	"fmt"

	"github.com/runnel-io/runnel/broker/internal/segmentscan"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
)

var _ raftlog.Closer = (*Machine)(nil)

// Closed are the blocks of each class before its current segment. Such a segment
// takes no more, and loses blocks only by all those of a shard at once, together with
// the row that names the shard; the packs of a stream are like one shard in this.
func (m *Machine) Closed(r storage.Reader) ([]storage.Span, error) {
	state, err := m.stateIn(r)
	if err != nil {
		return nil, fmt.Errorf("closed segments of group %d: %w", m.group, err)
	}
	var closed []storage.Span
	for class, current := range state.current {
		if current > 1 {
			lo, _ := key.SegmentBounds(m.group, uint8(class), 0)
			hi, _ := key.SegmentBounds(m.group, uint8(class), current)
			closed = append(closed, storage.Span{Lo: lo, Hi: hi})
		}
	}
	return closed, nil
}

// Gone finds the blocks in kept that were trimmed, purged or evicted between r and a later state.
func (m *Machine) Gone(r storage.Reader, kept []storage.Span, later func(each func(k, v []byte) error) error) ([]storage.Span, error) {
	return segmentscan.Gone(r, m.group, isPacked, kept, later)
}
