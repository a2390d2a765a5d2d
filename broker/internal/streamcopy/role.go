package streamcopy

import (
	"context"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

type roleCall struct {
	Stream stream.StreamID `json:"Stream"`
	From   mirror.State    `json:"From"`
	To     mirror.State    `json:"To"`
	By     string          `json:"By"`
}

// Promote implements mirror.Streams.
func (svc *Service) Promote(ctx context.Context, id stream.StreamID) error {
	if err := svc.outnumberSource(ctx, id); err != nil {
		return err
	}
	if err := svc.setRole(ctx, roleCall{id, mirror.Copying, mirror.Writable, ""}); err != nil {
		return err
	}
	return svc.outnumberSource(ctx, id) // records may have been copied in between
}

// StopWrites implements mirror.Streams.
func (svc *Service) StopWrites(ctx context.Context, id stream.StreamID, by string) error {
	return svc.setRole(ctx, roleCall{id, mirror.Writable, mirror.Stopped, by})
}

// AllowWrites implements mirror.Streams.
func (svc *Service) AllowWrites(ctx context.Context, id stream.StreamID, by string) error {
	return svc.setRole(ctx, roleCall{id, mirror.Stopped, mirror.Writable, by})
}

func (svc *Service) setRole(ctx context.Context, c roleCall) error {
	if len(c.By) > mirror.MaxIdentityBytes {
		return invalid("the identity of a mirror can have at most %d bytes", mirror.MaxIdentityBytes)
	}
	if err := svc.cluster.RequireVersion(ctx, metadata.VersionRepair, "a mirror"); err != nil {
		return err
	}
	_, err := cluster.AtLeader(ctx, svc.cluster, raftlog.MetadataGroup, callRole, c)
	if err == nil {
		_, err = svc.settled(ctx, c.Stream)
	}
	return err
}

// handleRole tells the shards even if the metadata has the state already, because a recovery can combine
// replicas from before and after a change.
func (svc *Service) handleRole(ctx context.Context, c roleCall) (none cluster.Empty, err error) {
	s, err := svc.settled(ctx, c.Stream)
	if err != nil {
		return none, err
	}
	switch state := s.Settings().Mirror.State; {
	case state == c.From, state == c.To:
		return none, retryable(svc.deps.Control.SetRoleLocal(ctx, (*metadata.SetRole)(&c)))
	case state == mirror.Copying:
		return none, invalid("stream %s is itself the copy of another; promote its mirror first", s.Name)
	}
	return none, nil // it was promoted, and has been stopped since
}
