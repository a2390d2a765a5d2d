package streamcopy

import (
	"context"
	"maps"
	"slices"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

// maxTagBytes is what the longest key and value of the Kinesis API take in UTF-8.
const maxTagBytes = 4 * (128 + 256)

// Create implements mirror.Streams.
func (svc *Service) Create(ctx context.Context, c mirror.Create) (stream.StreamID, error) {
	if err := svc.cluster.RequireVersion(ctx, metadata.VersionRepair, "a mirror"); err != nil {
		return 0, err
	}
	id, err := cluster.AtLeader(ctx, svc.cluster, raftlog.MetadataGroup, callCreate, c)
	if err == nil {
		_, err = svc.settled(ctx, id)
	}
	return id, err
}

func (svc *Service) handleCreate(ctx context.Context, c mirror.Create) (stream.StreamID, error) {
	command, err := svc.definition(c)
	if err != nil {
		return 0, err
	}
	if err := svc.checkPrefix(ctx, c.Stream.NumberPrefix); err != nil {
		return 0, err
	}
	if err := svc.checkStarts(ctx, command.Shards); err != nil {
		return 0, err
	}
	if err := svc.cluster.ReadBarrier(ctx); err != nil {
		return 0, err
	}
	switch s, exists := svc.meta.Stream(command.Name); {
	case !exists:
		err = svc.deps.Control.CreateCopyLocal(ctx, command)
		return command.Stream, retryable(err)
	case s.Status == metadata.Deleting:
		return 0, stream.Errorf(stream.CodeUnavailable, "stream %s is still being deleted", s.Name)
	case s.Settings().Mirror.Mirror == c.Mirror && s.Settings().Mirror.Source == c.Stream.Identity:
		return s.ID, nil
	}
	return 0, svc.deps.Groups.Account().Exists(command.Name)
}

// definition checks what a source has said about a stream, and returns the command that creates its copy.
func (svc *Service) definition(c mirror.Create) (*metadata.CreateCopy, error) {
	s, home, nowMs := &c.Stream, svc.deps.Groups.Account().Realm(), svc.cluster.NowMs()
	realm, plain := home.Split(s.Name)
	switch {
	case stream.CheckFullName(s.Name) != nil || stream.Hidden(s.Name) || home.Full(realm, plain) != s.Name:
		return nil, invalid("invalid stream name %.200q", s.Name)
	case c.Mirror == "" || max(len(c.Mirror), len(s.Identity)) > mirror.MaxIdentityBytes:
		return nil, invalid("the identities of a mirror and its source must have 1 to %d bytes", mirror.MaxIdentityBytes)
	}
	if err := metadata.CheckRetention(int(s.RetentionHours)); err != nil {
		return nil, err
	}
	if err := svc.deps.Caps.CheckRegion(realm); err != nil {
		return nil, err
	}
	if err := checkClock(s.CreatedMs, nowMs); err != nil {
		return nil, err
	}
	shards, err := planShards(s.Shards, nowMs)
	if err != nil {
		return nil, err
	}
	if !coversKeys(shards) {
		return nil, invalid("the oldest shards of stream %s do not cover each hash key exactly once", plain)
	}
	for i := range shards {
		shards[i].OpenedMs = s.CreatedMs
	}
	set := metadata.Settings{
		MaxRecordKiB: s.MaxRecordKiB, ScatterKeys: s.ScatterKeys, Compression: s.Compression, KeyID: s.KeyID, NumberPrefix: s.NumberPrefix,
		Mirror: mirror.Role{State: mirror.Copying, Mirror: c.Mirror, Source: s.Identity, Epoch: 1},
	}
	if s.OnDemand {
		set.Mode = metadata.OnDemand
	}
	for _, key := range slices.Sorted(maps.Keys(s.Tags)) {
		if len(key)+len(s.Tags[key]) > maxTagBytes {
			return nil, invalid("tag %.128q of stream %s is too long", key, plain)
		}
		set.Tags = append(set.Tags, metadata.Tag{Key: key, Value: s.Tags[key]})
	}
	return &metadata.CreateCopy{Name: s.Name, CreatedMs: s.CreatedMs, RetentionHours: s.RetentionHours, Shards: shards, Settings: set}, nil
}
