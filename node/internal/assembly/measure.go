package assembly

import (
	"fmt"
	"log/slog"

	"github.com/runnel-io/runnel/cluster/kind"
	"github.com/runnel-io/runnel/internal/core/parts"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
)

// Measure sets the size of each intact data replica of a part.
func Measure(store *storage.Store, kinds kind.Set, p *parts.Part) error {
	for i := range p.Replicas {
		r := &p.Replicas[i]
		if r.Group == raftlog.MetadataGroup || r.State != parts.Intact {
			continue
		}
		k, err := kinds.ByID(r.Group, r.Kind)
		if err != nil {
			return err
		}
		for _, span := range k.NewMachine(r.Group, store, slog.New(slog.DiscardHandler)).Spans() {
			bytes, err := store.DiskBytes(span.Lo, span.Hi)
			if err != nil {
				return fmt.Errorf("measure group %d: %w", r.Group, err)
			}
			r.Bytes += int64(bytes)
		}
	}
	return nil
}
