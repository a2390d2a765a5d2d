package operatorapi

import (
	"cmp"
	"context"
	"slices"

	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/internal/core/kept"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

// formerReaders returns the resources that read a stream before it was deleted, now that it is back as newName. It
// may return some of them together with an error.
//
// Resources name their source, so none follows a stream to another name. A trigger, and in strict mode a delivery
// stream, also remembers which stream with that name its owner was allowed to read.
func (s *undoServer) formerReaders(ctx context.Context, was kept.Data, newName string) (all []*runnelv1.FormerReader, _ error) {
	const repointed = "it was last updated for another stream with this name; update it again"
	add := func(name, remedy string) {
		if was.Name != newName {
			remedy = "it reads the name " + was.Name + "; create another one for " + newName
		}
		all = append(all, &runnelv1.FormerReader{Name: name, Remedy: remedy})
	}
	active, _ := s.broker.ActiveDeliveries()
	for _, d := range active {
		if d.Source != was.Name {
			continue
		}
		remedy := ""
		if def, err := definition.Decode(d.Definition); err == nil && s.strict && cmp.Or(def.Source.CreatedMs, was.CreatedMs) != was.CreatedMs {
			remedy = repointed
		}
		add("delivery stream "+d.Name, remedy)
	}
	readers, err := s.broker.Undo().ServiceReaders(ctx)
	for _, r := range readers {
		switch {
		case r.Stream == was.Stream && r.StreamName != "":
			add(r.Name, "")
		case r.Stream == was.Stream:
			add(r.Name, "start it if it has stopped")
		case r.StreamName == was.Name:
			add(r.Name, repointed)
		}
	}
	slices.SortFunc(all, func(a, b *runnelv1.FormerReader) int { return cmp.Compare(a.GetName(), b.GetName()) })
	return all, err
}
