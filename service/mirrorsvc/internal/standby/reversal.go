package standby

import (
	"context"
	"strings"

	"github.com/runnel-io/runnel/service/internal/mirrored"
	"github.com/runnel-io/runnel/stream"
)

// CheckRemove returns CodeInUse if a stream has a resource that a mirror of the new primary, whose snapshot is
// given, would not bring back. Remove would lose it, and after Adopt it would be deleted or out of date.
func (s *Standby) CheckRemove(ctx context.Context, name string, primary []byte) error {
	_, _, err := s.removable(ctx, name, primary)
	return err
}

// Remove deletes what reads a stream that is about to be replaced by a copy, if CheckRemove allows it.
func (s *Standby) Remove(ctx context.Context, name string, primary []byte) error {
	of, all, err := s.removable(ctx, name, primary)
	if err != nil {
		return err
	}
	for _, r := range all {
		if r.Kind == groupKind { // they go with the stream, even if they have members
			continue
		}
		if err := s.kind(r.Kind).Delete(ctx, of, r); err != nil {
			return about(r, err)
		}
	}
	return nil
}

// Adopt makes standbys of what reads a stopped stream that is about to rejoin a mirror, if CheckRemove allows it.
func (s *Standby) Adopt(ctx context.Context, name string, primary []byte) error {
	of, all, err := s.removable(ctx, name, primary)
	if err != nil {
		return err
	}
	for _, r := range all {
		if kind, ok := s.kind(r.Kind).(mirrored.Adopter); ok {
			err = kind.Adopt(ctx, of, r)
		} else {
			err = s.kind(r.Kind).Delete(ctx, of, r)
		}
		if err != nil {
			return about(r, err)
		}
	}
	return nil
}

// GroupsInUse returns the consumer groups of applications that have members.
func (s *Standby) GroupsInUse(ctx context.Context, name string) (names []string, _ error) {
	of, err := s.find(ctx, name)
	if err != nil {
		return nil, err
	}
	all, err := s.groups.List(ctx, of)
	for _, r := range all {
		if group, err := s.env.Broker.ConsumerGroup(ctx, name, r.Name); err == nil && group.Size > 0 {
			names = append(names, r.Name)
		}
	}
	return names, err
}

func (s *Standby) removable(ctx context.Context, name string, primary []byte) (mirrored.Stream, []mirrored.Resource, error) {
	of, all, err := s.list(ctx, name)
	if err != nil {
		return of, nil, err
	}
	theirs, err := decodeSnapshot(primary)
	if err != nil {
		return of, nil, err
	}
	returns := map[[2]string]bool{}
	for _, r := range theirs.resources {
		returns[[2]string{r.Kind, r.Name}] = r.Problem == ""
	}
	var lost []string
	for _, r := range all {
		if !returns[[2]string{r.Kind, r.Name}] {
			lost = append(lost, r.Kind+" "+r.Name)
		}
	}
	if len(lost) > 0 {
		return of, nil, stream.Errorf(stream.CodeInUse, "making stream %s a copy would lose what the new primary cannot mirror back: %.2000s; "+
			"create each of them there or delete it here, then repeat the command", name, strings.Join(lost, ", "))
	}
	return of, all, nil
}
