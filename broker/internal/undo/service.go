// Package undo undoes the deletion of a stream or a cut of its retention, and purges what is kept for that when its
// period ends or its space is needed. docs/internals/design/streams.md#undo explains the design.
package undo

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/broker/internal/control"
	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/internal/unread"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/caps"
	"github.com/runnel-io/runnel/internal/core/kept"
	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/stream"
)

// Service is safe for concurrent use.
type Service struct {
	cluster *cluster.Cluster
	meta    *metadata.Machine
	groups  *shardgroup.Service
	control *control.Service
	readers *unread.Service
	home    stream.Realm

	maxShards int          // of all deleted streams together
	heldUntil atomic.Int64 // by Cluster.Elapsed; see HoldsCrowdedTrim
}

// New returns a node's Service. shardLimit is the cluster's limit on open shards.
func New(groups *shardgroup.Service, ctl *control.Service, readers *unread.Service, shardLimit int) *Service {
	c := groups.Cluster()
	return &Service{cluster: c, meta: c.Metadata(), groups: groups, control: ctl, readers: readers, home: groups.Account().Realm(), maxShards: shardLimit}
}

// Period returns for how long the cluster keeps data.
func (svc *Service) Period(ctx context.Context) (time.Duration, error) {
	err := svc.cluster.ReadBarrier(ctx)
	return time.Duration(svc.meta.Topology().UndoPeriodMs()) * time.Millisecond, err
}

// SetPeriod changes the period, also for what is kept already. 0 keeps nothing.
func (svc *Service) SetPeriod(ctx context.Context, period time.Duration) error {
	if now, err := svc.Period(ctx); err != nil || now == period {
		return err
	}
	return svc.propose(ctx, "an undo period", &metadata.SetUndoPeriod{Ms: period.Milliseconds()})
}

// Protect sets whether deleting a stream and shortening its retention fail.
func (svc *Service) Protect(ctx context.Context, name string, on bool) error {
	return svc.propose(ctx, "protecting a stream", &metadata.SetProtection{Name: name, On: on})
}

func (svc *Service) propose(ctx context.Context, feature string, c metadata.Setting) error {
	if err := svc.cluster.RequireVersion(ctx, metadata.VersionStrictAuth, feature); err != nil {
		return err
	}
	_, err := svc.control.ProposeSetting(ctx, c)
	return err
}

// DeleteAtOnce deletes a stream with its consumers, and does not keep it.
func (svc *Service) DeleteAtOnce(ctx context.Context, name string) error {
	if err := svc.cluster.ReadBarrier(ctx); err != nil {
		return err
	}
	if svc.meta.Topology().Version < metadata.VersionStrictAuth { // nothing is kept
		return svc.control.DeleteStream(ctx, name, true)
	}
	_, err := svc.control.ProposeSetting(ctx, &metadata.DeleteAtOnce{DeleteStream: metadata.DeleteStream{Name: name, EnforceConsumers: true}})
	return err
}

// Streams returns the deleted streams that can be undeleted and the live ones that keep hidden records, as this node
// knows them. What has been kept longest comes first.
func (svc *Service) Streams() []*metadata.Stream {
	all := slices.DeleteFunc(slices.Clone(svc.meta.Deleted()), func(s *metadata.Stream) bool { return s.Settings().Kept.Purging })
	for s := range svc.meta.All {
		if s.Settings().Kept.Hours > 0 && s.Status != metadata.Deleting {
			all = append(all, s)
		}
	}
	slices.SortFunc(all, func(a, b *metadata.Stream) int {
		return cmp.Or(cmp.Compare(sinceMs(a), sinceMs(b)), cmp.Compare(a.ID, b.ID))
	})
	return all
}

func sinceMs(s *metadata.Stream) int64 {
	return cmp.Or(s.Settings().Kept.DeletedMs, s.Settings().Kept.CutMs)
}

func (svc *Service) describe(s *metadata.Stream) kept.Data {
	k, periodMs := &s.Settings().Kept, svc.meta.Topology().UndoPeriodMs()
	d := kept.Data{
		Stream: s.ID, Name: s.Name, Deleted: k.DeletedMs != 0, CreatedMs: s.CreatedMs, SinceMs: sinceMs(s),
		OpenShards: len(s.OpenShards()), RetentionHours: int(k.Hours),
	}
	if d.Deleted { // its last record expires no later
		d.RetentionHours = int(s.RetentionHours)
		periodMs = min(periodMs, int64(max(s.RetentionHours, k.Hours))*time.Hour.Milliseconds())
	}
	d.UntilMs = d.SinceMs + periodMs
	return d
}

// List returns what is kept under a full name, or under all names for "", oldest first.
func (svc *Service) List(ctx context.Context, name string) ([]kept.Data, error) {
	all, err := svc.named(ctx, name, 0)
	return lists.Map(all, svc.describe), err
}

// named is Streams after a read barrier, for one name unless that is "", and one ID unless that is 0.
func (svc *Service) named(ctx context.Context, name string, id stream.StreamID) ([]*metadata.Stream, error) {
	if err := svc.cluster.ReadBarrier(ctx); err != nil {
		return nil, err
	}
	return slices.DeleteFunc(svc.Streams(), func(s *metadata.Stream) bool { return name != "" && s.Name != name || id != 0 && s.ID != id }), nil
}

// Undelete brings back the deleted stream that had a name, and gives it newName. id is needed only if several are
// kept. It returns once the stream takes records.
func (svc *Service) Undelete(ctx context.Context, name string, id stream.StreamID, newName string) (was kept.Data, _ error) {
	realm, _ := svc.home.Split(name)
	if now, _ := svc.home.Split(newName); now != realm {
		return was, stream.Errorf(stream.CodeValidation, "the new name %s must be in the account and region of %s", newName, name)
	}
	all, err := svc.named(ctx, name, id)
	all = slices.DeleteFunc(all, func(s *metadata.Stream) bool { return s.Status != metadata.Deleting })
	switch live, exists := svc.meta.Stream(name); {
	case err != nil:
		return was, err
	case len(all) == 0 && exists && live.Status == metadata.Deleting:
		return was, errStillDeleting(name)
	case len(all) == 0:
		return was, svc.errNothingKept("no deleted stream", name, id)
	case len(all) > 1:
		choices := lists.Map(all[:min(len(all), 10)], func(s *metadata.Stream) string {
			return fmt.Sprintf("%d (deleted at %s)", s.ID, time.UnixMilli(sinceMs(s)).UTC().Format(time.RFC3339))
		})
		return was, stream.Errorf(stream.CodeInvalidArgument, "%d deleted streams were named %s; choose one by its ID, such as %s", len(all), name, strings.Join(choices, ", "))
	}
	if _, err := svc.control.ProposeSetting(ctx, &metadata.Undelete{Stream: all[0].ID, Name: newName}); err != nil {
		return was, err
	}
	svc.cluster.Logger().Info("undeleted a stream", "stream", newName, "was", name, "id", uint64(all[0].ID))
	return svc.describe(all[0]), svc.await(ctx, all[0].ID)
}

// ServiceReaders returns the triggers and applications that read streams, perhaps together with an error.
func (svc *Service) ServiceReaders(ctx context.Context) ([]caps.Reader, error) {
	return svc.readers.ListServices(ctx)
}

func errStillDeleting(name string) error {
	return stream.Errorf(stream.CodeInUse, "stream %s is still being deleted; retry when it is gone", name)
}

func (svc *Service) errNothingKept(what, name string, id stream.StreamID) error {
	if id != 0 {
		name = fmt.Sprintf("%s with ID %d", name, id)
	}
	if svc.meta.Topology().UndoPeriodMs() == 0 {
		return stream.Errorf(stream.CodeNotFound, `%s is kept for %s, because the cluster has no undo period; see "runnel cluster undo-period"`, what, name)
	}
	return stream.Errorf(stream.CodeNotFound, `%s is kept for %s; see "runnel stream kept"`, what, name)
}

// await returns when a stream's shards have what the metadata says they keep.
func (svc *Service) await(ctx context.Context, id stream.StreamID) error {
	if err := svc.cluster.ReadBarrier(ctx); err != nil {
		return stream.Wrap(stream.CodeUnknownOutcome, err, "the change is committed, but this node cannot confirm that it is complete")
	}
	return svc.control.Await(ctx, id, func(s *metadata.Stream) bool { return s.Op == nil || s.Op.Kind != metadata.OpKeep })
}

// RestoreRetention gives a stream the retention that it had before its recent cuts, with the records that they have
// hidden. It returns that retention once the records can be read.
func (svc *Service) RestoreRetention(ctx context.Context, name string) (hours int, err error) {
	all, err := svc.named(ctx, name, 0)
	all = slices.DeleteFunc(all, func(s *metadata.Stream) bool { return s.Status == metadata.Deleting })
	switch _, exists := svc.meta.Stream(name); {
	case err != nil:
		return 0, err
	case !exists:
		return 0, svc.groups.Account().NoStream(name)
	case len(all) == 0:
		return 0, svc.errNothingKept("no record from before a retention cut", name, 0)
	}
	if _, err := svc.control.ProposeSetting(ctx, &metadata.RestoreRetention{Name: name}); err != nil {
		return 0, err
	}
	return int(all[0].Settings().Kept.Hours), svc.await(ctx, all[0].ID)
}

// PurgeNamed purges the kept data of the streams with a name, or of one of them if id is not 0. It returns that data.
func (svc *Service) PurgeNamed(ctx context.Context, name string, id stream.StreamID) (purged []kept.Data, err error) {
	all, err := svc.named(ctx, name, id)
	switch live, exists := svc.meta.Stream(name); {
	case err != nil:
		return nil, err
	case exists && live.Status == metadata.Deleting && (id == 0 || id == live.ID):
		return nil, errStillDeleting(name)
	case len(all) == 0:
		return nil, svc.errNothingKept("nothing", name, id)
	}
	for _, s := range all {
		if err := svc.Purge(ctx, s, "a user asked for it"); err != nil {
			return purged, err
		}
		purged = append(purged, svc.describe(s))
	}
	return purged, nil
}
