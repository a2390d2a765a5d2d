package standby

import (
	"context"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/service/internal/mirrored"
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
		checkpoints, err := s.checkpoints(ctx, of, r, groups)
		if err != nil {
			return nil, about(r, err)
		}
		if len(checkpoints) > 0 {
			all = append(all, Consumer{r.Kind, r.Name, checkpoints})
		}
	}
	return all, nil
}

// checkpoints returns a resource's checkpoints, if it has any. groups has the names of the stream's consumer groups.
func (s *Standby) checkpoints(ctx context.Context, of mirrored.Stream, r mirrored.Resource, groups map[string]bool) ([]mirror.Checkpoint, error) {
	if kind, ok := s.kind(r.Kind).(mirrored.Positioner); ok {
		return kind.Positions(ctx, of, r)
	}
	if !groups[r.Group] {
		return nil, nil
	}
	return s.env.Broker.GroupCopier().Read(ctx, of.Name, of.ID, r.Group)
}
