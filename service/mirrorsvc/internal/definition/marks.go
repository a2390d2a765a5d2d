package definition

import (
	"context"

	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/internal/resource"
	"github.com/runnel-io/runnel/stream"
)

// Marks has for each copy a time, in milliseconds, up to which it was complete. Without it, a restarted node
// could not tell an idle shard from one that is far behind.
type Marks map[stream.StreamID]int64

var marks = resource.Definition[Marks]{Partition: partition, Kind: "marks", Noun: "Marks", Layout: resource.Layout[Marks]{Global: true}}

// Marks returns the stored marks of a mirror, which may be none.
func (s *Store) Marks(ctx context.Context, m *Mirror) (Marks, error) {
	stored, err := s.marks.Get(ctx, global, m.ID)
	if err == nil {
		return *stored, nil
	}
	if HasCode(err, stream.CodeNotFound) {
		err = nil
	}
	return nil, err
}

// SetMarks replaces the marks of a mirror.
func (s *Store) SetMarks(ctx context.Context, m *Mirror, v Marks) error {
	_, err := s.marks.Change(ctx, global, m.ID, func(old *Marks, txn *kv.Txn) (*Marks, error) {
		if old != nil {
			return &v, nil
		}
		return &v, s.requireMirror(ctx, txn, m)
	})
	return err
}
