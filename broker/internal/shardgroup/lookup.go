package shardgroup

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/stream"
)

// ExpiryMargin is how long a shard is kept after it has expired.
const ExpiryMargin = 10 * time.Minute

// StreamNamed finds a stream by name. If it is missing, being created or being deleted, the metadata is
// refreshed first, since it may have just been created or created again.
func (svc *Service) StreamNamed(ctx context.Context, name string) (*metadata.Stream, error) {
	s, ok := svc.meta.Stream(name)
	if !svc.cluster.Standalone() && (!ok || s.Status == metadata.Creating || s.Status == metadata.Deleting) {
		if err := svc.cluster.ReadBarrier(ctx); err != nil {
			return nil, err
		}
		s, ok = svc.meta.Stream(name)
	}
	if !ok {
		return nil, svc.account.NoStream(name)
	}
	return s, nil
}

// StreamNamedWithID is StreamNamed for a caller that has used the name before. Unless id is 0, it fails
// with CodeNotFound if the name now belongs to another stream.
func (svc *Service) StreamNamedWithID(ctx context.Context, name string, id stream.StreamID) (*metadata.Stream, error) {
	s, err := svc.StreamNamed(ctx, name)
	if err == nil && id != 0 && s.ID != id && !svc.cluster.Standalone() { // the caller may know a newer stream than this node
		if err := svc.cluster.ReadBarrier(ctx); err != nil {
			return nil, err
		}
		s, err = svc.StreamNamed(ctx, name)
	}
	if err == nil && id != 0 && s.ID != id {
		return nil, svc.Replaced(name)
	}
	return s, err
}

// Replaced returns the error for a caller whose stream has been deleted and created again.
func (svc *Service) Replaced(name string) error {
	return stream.Errorf(stream.CodeNotFound, "Stream %s was deleted; the stream that now has its name is a different one.", svc.account.Realm().Shown(name))
}

// Recreated reports whether the name of s now belongs to a newer stream. Call it when a data group does
// not know s, before reporting that no stream has that name: this node's metadata may lag.
func (svc *Service) Recreated(ctx context.Context, s *metadata.Stream) (bool, error) {
	if err := svc.cluster.ReadBarrier(ctx); err != nil {
		return false, err
	}
	now, ok := svc.meta.Stream(s.Name)
	return ok && now.ID != s.ID, nil
}

// FutureTimestamp returns the API's error for a timestamp that is later than now.
func FutureTimestamp(ms, nowMs int64) *stream.Error {
	return stream.Errorf(stream.CodeInvalidArgument,
		"The timestampInMillis parameter cannot be greater than the currentTimestampInMillis. timestampInMillis: %d, currentTimestampInMillis: %d",
		ms, nowMs)
}

// ShardInfo returns the public description of a shard.
func ShardInfo(s *metadata.Stream, sh *metadata.Shard) stream.ShardInfo {
	info := stream.ShardInfo{
		ID: sh.ID, Range: sh.Range, Start: stream.StartingSequence(sh.CreatedSec, sh.ID.Index),
		Parent: sh.Parent, AdjacentParent: sh.Adjacent, OpenedMs: sh.OpenedMs, OriginStart: sh.OriginStart,
		NumberPrefix: s.Settings().NumberPrefix,
	}
	if sh.Phase == metadata.Closed {
		info.Closed = true
		info.ClosedMs, info.OriginEnd = sh.ClosedMs, sh.OriginEnd
		info.End = stream.EndingSequence(sh.CreatedSec, sh.ClosedMs/1000, sh.ID.Index)
	}
	return info
}

// ShardRef is a shard and the state of its stream.
type ShardRef struct {
	Stream *metadata.Stream
	Shard  *metadata.Shard
}

// ShardOf returns a shard of s that can be read: one that has been opened and has not expired.
func (svc *Service) ShardOf(s *metadata.Stream, index uint32) (ShardRef, error) {
	sh, ok := s.Shard(index)
	if !ok || s.Status == metadata.Creating || sh.Phase == metadata.Planned || sh.Phase == metadata.Closed && sh.ClosedMs < s.HorizonMs(svc.cluster.NowMs()) {
		return ShardRef{}, svc.account.ShardGone(index, s.Name)
	}
	return ShardRef{Stream: s, Shard: sh}, nil
}

// ShardByID finds a shard by its id.
func (svc *Service) ShardByID(ctx context.Context, id stream.ShardID) (ShardRef, error) {
	find := func() (ShardRef, error) {
		s, ok := svc.meta.StreamByID(id.Stream)
		if !ok {
			return ShardRef{}, svc.account.ShardGone(id.Index, "")
		}
		return svc.ShardOf(s, id.Index)
	}
	r, err := find()
	if err == nil || svc.cluster.Standalone() {
		return r, err
	}
	if err := svc.cluster.ReadBarrier(ctx); err != nil { // the stream or shard may have just been created or opened
		return ShardRef{}, err
	}
	return find()
}
