package streamimport

import (
	"context"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/broker/internal/coordinator"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/filter"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

// Begun is the state of a restore.
type Begun struct {
	Stream *metadata.Stream
	// Records has the number of records that each shard has so far. It is nil if the restore has finished.
	Records []uint64
}

// Begin creates a stream, or finds the one that an earlier call with the same definition created.
// definition is an encoded metadata.BeginRestore. It fails with CodeInUse if another stream has the name.
func (svc *Service) Begin(ctx context.Context, name string, definition []byte) (Begun, error) {
	c, _, err := parseDefinition(definition, svc.cluster.NowMs())
	if err != nil {
		return Begun{}, err
	}
	if c.Name != name {
		return Begun{}, invalid("the definition is for stream %s, not %.200q", c.Name, name)
	}
	if err := svc.cluster.RequireVersion(ctx, metadata.VersionRepair, "restoring a stream"); err != nil {
		return Begun{}, err
	}
	if c.Settings.Protected {
		if err := svc.cluster.RequireVersion(ctx, metadata.VersionStrictAuth, "restoring a protected stream"); err != nil {
			return Begun{}, err
		}
	}
	id, err := cluster.AtLeader(ctx, svc.cluster, raftlog.MetadataGroup, callBegin, definition)
	if err != nil {
		return Begun{}, err
	}
	s, err := svc.target(ctx, id)
	if err != nil || !s.Restoring() {
		return Begun{Stream: s}, err
	}
	progress, err := svc.progress(ctx, s, s.Shards())
	begun := Begun{Stream: s}
	for _, sh := range s.Shards() {
		begun.Records = append(begun.Records, progress[sh.ID.Index].Records)
	}
	return begun, err
}

func (svc *Service) handleBegin(ctx context.Context, definition []byte) (stream.StreamID, error) {
	c, openShards, err := parseDefinition(definition, svc.cluster.NowMs())
	if err != nil {
		return 0, err
	}
	if err := cluster.VerifyLeader(ctx, svc.cluster.Raft(raftlog.MetadataGroup)); err != nil {
		return 0, err
	}
	switch s, exists := svc.meta.Stream(c.Name); {
	case !exists:
		err = svc.create(ctx, c, openShards)
	case s.Status == metadata.Deleting:
		err = stream.Errorf(stream.CodeUnavailable, "stream %s is still being deleted", s.Name)
	case s.Settings().RestoredFrom == c.Settings.RestoredFrom:
		c.Stream = s.ID
	case s.Restoring():
		err = stream.Errorf(stream.CodeInUse, "stream %s is an unfinished restore of another backup or stream, or with another --since or --keyring; finish that restore, or delete the stream", s.Name)
	default:
		err = svc.deps.Groups.Account().Exists(c.Name)
	}
	if err != nil {
		return 0, err
	}
	prepared := func(s *metadata.Stream) bool { return !s.Restoring() || s.Op == nil }
	return c.Stream, svc.deps.Control.Await(ctx, c.Stream, prepared)
}

func (svc *Service) create(ctx context.Context, c *metadata.BeginRestore, openShards int) error {
	home := svc.deps.Groups.Account().Realm()
	realm, plain := home.Split(c.Name)
	if home.Full(realm, plain) != c.Name { // no API would find the stream
		return invalid("%s is in the cluster's own account and region; restore it as %s", c.Name, plain)
	}
	if err := svc.deps.Caps.CheckRegion(realm); err != nil {
		return err
	}
	if !svc.meta.Commitment().Holds(svc.cluster.MetadataTimeMs()) {
		c.Settings.WarmMiBps = 0
	}
	return svc.deps.Control.BeginRestoreLocal(ctx, c, openShards)
}

// Finish completes a restored stream.
type Finish struct {
	Stream  stream.StreamID `json:"Stream"`
	Records []uint64        `json:"Records"` // that each shard must have, in order
	Groups  []string        `json:"Groups"`  // the consumer groups

	// These are patterns by name.
	GroupFilters    map[string]string `json:"GroupFilters,omitzero"`
	ConsumerFilters map[string]string `json:"ConsumerFilters,omitzero"`
}

// Finish makes a stream ACTIVE if all its shards are complete. capped reports that a storage cap has
// already expired some of the records.
func (svc *Service) Finish(ctx context.Context, f Finish) (capped bool, err error) {
	if len(f.Groups) > coordinator.MaxConsumerGroups {
		return false, invalid("a stream can have %d consumer groups, not %d", coordinator.MaxConsumerGroups, len(f.Groups))
	}
	for _, name := range f.Groups {
		if stream.CheckName(name) != nil {
			return false, invalid("invalid consumer group name %.200q", name)
		}
	}
	if _, err := svc.target(ctx, f.Stream); err != nil { // an older leader does not have the call
		return false, err
	}
	if len(f.GroupFilters)+len(f.ConsumerFilters) > 0 { // an older leader would ignore them
		if err := svc.deps.Groups.CheckFilters(ctx); err != nil {
			return false, err
		}
	}
	return cluster.AtLeader(ctx, svc.cluster, raftlog.MetadataGroup, callFinish, f)
}

func (svc *Service) handleFinish(ctx context.Context, f Finish) (capped bool, err error) {
	s, err := svc.target(ctx, f.Stream)
	if err != nil || !s.Restoring() {
		return false, err
	}
	progress, err := svc.progress(ctx, s, s.Shards())
	if err != nil {
		return false, err
	}
	endings, err := endingsOf(s, progress, f.Records)
	if err != nil {
		return false, err
	}
	var all errgroup.Group
	all.SetLimit(concurrency)
	for _, name := range f.Groups {
		all.Go(func() error { return svc.deps.Coordinator.RestoreGroup(ctx, s, name, f.GroupFilters[name]) })
	}
	for name, pattern := range f.ConsumerFilters {
		all.Go(func() error {
			return svc.restoreFilter(ctx, s, name, pattern)
		})
	}
	if err := all.Wait(); err != nil {
		return false, err
	}
	for _, p := range progress {
		capped = capped || p.FloorMs > s.CreatedMs
	}
	return capped, svc.deps.Control.FinishRestoreLocal(ctx, &metadata.FinishRestore{Stream: s.ID, Endings: endings})
}

func (svc *Service) restoreFilter(ctx context.Context, s *metadata.Stream, consumer, pattern string) error {
	pattern, err := filter.Canonical(pattern)
	if err != nil || pattern == "" {
		return err
	}
	if _, ok := s.Consumer(consumer, 0, svc.cluster.MetadataTimeMs()); !ok {
		return invalid("there is a filter for consumer %.200q, which stream %s does not have", consumer, s.Name)
	}
	if err := svc.deps.Groups.FinalizeForFilter(ctx); err != nil {
		return err
	}
	_, err = svc.deps.Control.ProposeSetting(ctx, &metadata.SetConsumerFilter{Resource: metadata.Resource{Stream: s.Name, Consumer: consumer}, Pattern: pattern})
	return err
}

// endingsOf checks that every shard is complete, and returns how each ends. As in a reshard, parents
// close at the time at which their children open.
func endingsOf(s *metadata.Stream, progress map[uint32]shardProgress, records []uint64) ([]metadata.Ending, error) {
	if len(records) != len(s.Shards()) {
		return nil, invalid("stream %s has %d shards, not %d", s.Name, len(s.Shards()), len(records))
	}
	closedMs := make(map[uint32]int64)
	for _, sh := range s.Shards() {
		ms, err := openingMs(s, sh, progress)
		if err != nil {
			return nil, err
		}
		for _, parent := range parentsOf(s, sh) {
			closedMs[parent.ID.Index] = ms
		}
	}
	endings := make([]metadata.Ending, len(records))
	for i, sh := range s.Shards() {
		p := progress[sh.ID.Index]
		endings[i] = metadata.Ending{End: p.End, ClosedMs: closedMs[sh.ID.Index]}
		if p.Records != records[i] || endings[i].ClosedMs == 0 && p.Phase != shardlog.Open {
			return nil, invalid("%s is incomplete: it is %s and has %d of %d records", sh.ID.Name(), p.Phase, p.Records, records[i])
		}
	}
	return endings, nil
}
