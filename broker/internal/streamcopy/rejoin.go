package streamcopy

import (
	"context"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/raftlog"
)

var _ mirror.Rejoiner = (*Service)(nil)

var callRejoin = cluster.Call[mirror.Rejoin, cluster.Empty]{Name: "copy.rejoin", Idempotent: true}

// CheckRejoin implements mirror.Rejoiner.
func (svc *Service) CheckRejoin(ctx context.Context) error {
	return svc.cluster.RequireVersion(ctx, metadata.VersionStrictAuth, "keeping a stream as a copy")
}

// Rejoin implements mirror.Rejoiner.
func (svc *Service) Rejoin(ctx context.Context, c mirror.Rejoin) error {
	if c.Mirror == "" || max(len(c.Mirror), len(c.Source)) > mirror.MaxIdentityBytes {
		return invalid("the identities of a mirror and its source must have 1 to %d bytes", mirror.MaxIdentityBytes)
	}
	if err := svc.CheckRejoin(ctx); err != nil {
		return err
	}
	_, err := cluster.AtLeader(ctx, svc.cluster, raftlog.MetadataGroup, callRejoin, c)
	if err == nil {
		_, err = svc.settled(ctx, c.Stream)
	}
	return err
}

func (svc *Service) handleRejoin(ctx context.Context, c mirror.Rejoin) (none cluster.Empty, err error) {
	s, err := svc.settled(ctx, c.Stream)
	if err != nil || s.Settings().Mirror.Mirror == c.Mirror {
		return none, err
	}
	return none, retryable(svc.deps.Control.RejoinCopyLocal(ctx, (*metadata.RejoinCopy)(&c)))
}
