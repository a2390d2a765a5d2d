package standby

import (
	"context"

	"github.com/runnel-io/runnel/internal/core/mirror"
)

// Consumer is a resource with checkpoints.
type Consumer struct {
	Kind, Name  string
	Checkpoints []mirror.Checkpoint
}

// ConsumersIn returns the resources of a snapshot that have checkpoints.
func ConsumersIn(encoded []byte) (all []Consumer, _ error) {
	source, err := decodeSnapshot(encoded)
	if err != nil {
		return nil, err
	}
	for _, r := range source.resources {
		if len(r.Checkpoints) > 0 {
			all = append(all, Consumer{r.Kind, r.Name, r.Checkpoints})
		}
	}
	return all, nil
}

// Consumers returns the resources of a local stream that have checkpoints.
func (s *Standby) Consumers(ctx context.Context, name string) (all []Consumer, _ error) {
	of, resources, err := s.list(ctx, name)
	if err != nil {
		return nil, err
	}
	groups, _, err := s.groups.names(ctx, of)
	if err != nil {
		return nil, err
	}
	for _, r := range resources {
		if !groups[r.Group] {
			continue
		}
		checkpoints, err := s.env.Broker.GroupCopier().Read(ctx, name, of.ID, r.Group)
		if err != nil {
			return nil, about(r, err)
		}
		all = append(all, Consumer{r.Kind, r.Name, checkpoints})
	}
	return all, nil
}
