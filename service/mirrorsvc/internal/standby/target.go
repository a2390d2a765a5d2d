package standby

import (
	"cmp"
	"context"
	"crypto/sha256"
	"maps"
	"slices"
	"time"

	"github.com/runnel-io/runnel/internal/aws/principal"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/service/internal/mirrored"
	"github.com/runnel-io/runnel/stream"
)

// Target is a copy in this cluster.
type Target struct {
	Stream string              // its full name
	Mirror string              // the ID of the mirror that created it
	Owner  principal.Principal // who created the mirror
}

// Item is a resource in a Report, or a whole kind if it has no name.
type Item = mirrored.Item

// Report says what a standby has and lacks. It must not be modified.
type Report struct {
	Mirrored, NotMirrored []Item
	// Obstacle names a resource that a planned promotion would stop at the source and not start here.
	Obstacle error
}

// neverMirrored ends every report.
var neverMirrored = []Item{
	{Kind: "functions", Reason: "deploy their code and settings to both clusters"},
	{Kind: "direct-put delivery streams", Reason: "their records are in no mirrored stream"},
	{Kind: "idempotent producers", Reason: "a batch with an unknown outcome that is sent again to the new primary fails, and the application must decide"},
	{Kind: "SQL applications of release 0.3.0", Reason: "a source of that release does not list them, and their last output can stay there"},
	{Kind: "tables, buckets and the catalog", Reason: "they belong to no stream; use backups and shared object storage"},
	{Kind: "access keys, roles, encryption keys and secrets", Reason: "each cluster has its own; create them in both"},
}

// recheckAfter is how long an unchanged snapshot is not applied again. It bounds the time until a local
// change is noticed.
const recheckAfter = 10 * time.Second

// applied is the last successful call of Apply for a stream.
type applied struct {
	at     time.Time
	digest [sha256.Size]byte
	to     *mirrored.Copy
	report Report
}

// Apply makes the resources of a copy equal to a snapshot, as far as the copied records reach. A resource
// that cannot be mirrored is reported and is no error. One that fails does not hold up the others.
func (s *Standby) Apply(ctx context.Context, t Target, encoded []byte) (Report, error) {
	source, err := decodeSnapshot(encoded)
	if err != nil {
		return Report{}, err
	}
	c := &mirrored.Copy{Broker: s.env.Broker, From: source.realm, Owner: t.Owner}
	if c.Stream, err = s.find(ctx, t.Stream); err != nil {
		return Report{}, err
	}
	if err := s.checkCopying(t, c.ID); err != nil {
		return Report{}, err
	}
	if len(source.resources) > 0 {
		if c.Ends, c.Closed, err = s.ends(ctx, c.Stream); err != nil {
			return Report{}, err
		}
	}
	now := applied{at: time.Now(), digest: sha256.Sum256(encoded), to: c}
	if last := s.takeApplied(c.ID); !source.stopped && last.digest == now.digest && maps.Equal(last.to.Ends, c.Ends) && maps.Equal(last.to.Closed, c.Closed) {
		now = last
	} else if now.report, err = s.apply(ctx, t, c, source.resources); err != nil {
		return now.report, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.applied[c.ID] = now
	return now.report, nil
}

func (s *Standby) takeApplied(id stream.StreamID) applied {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer delete(s.applied, id)
	maps.DeleteFunc(s.applied, func(_ stream.StreamID, a applied) bool { return time.Since(a.at) > recheckAfter })
	return s.applied[id]
}

func (s *Standby) checkCopying(t Target, id stream.StreamID) error {
	if local, ok := s.env.Broker.Cluster().Metadata().StreamByID(id); ok {
		if role := local.Settings().Mirror; role.State == mirror.Copying && role.Mirror == t.Mirror {
			return nil
		}
	}
	return stream.Errorf(stream.CodeFenced, "stream %s has been promoted, or is not this mirror's copy", t.Stream)
}

func (s *Standby) ends(ctx context.Context, of mirrored.Stream) (ends map[uint32]stream.Position, closed map[uint32]bool, _ error) {
	shards, err := s.env.Broker.Mirrors().Progress(ctx, of.ID)
	ends, closed = map[uint32]stream.Position{}, map[uint32]bool{}
	for _, p := range shards {
		ends[p.Shard], closed[p.Shard] = p.Last.Position+1, p.Closed
	}
	return ends, closed, err
}

func (s *Standby) apply(ctx context.Context, t Target, c *mirrored.Copy, source []mirrored.Resource) (report Report, failure error) {
	_, local, err := s.list(ctx, c.Name)
	if err == nil {
		c.Groups, c.Filters, err = s.groups.names(ctx, c.Stream)
	}
	if err != nil {
		return report, err
	}
	attempt := func(r mirrored.Resource, change func() error) bool {
		err := s.checkCopying(t, c.ID)
		if err == nil {
			err = change()
		}
		if err != nil {
			report.lacks(Item{Kind: r.Kind, Name: r.Name, Reason: err.Error()})
			if r.Kind != groupKind && !r.Harmless && report.Obstacle == nil {
				report.Obstacle = stream.Errorf(stream.CodeInUse, "%s %s would run in neither cluster (%s); resolve that, or delete it at the source",
					r.Kind, r.Name, printable(err.Error()))
			}
		}
		if !mirrored.Refused(err) {
			failure = cmp.Or(failure, about(r, err))
		}
		return err == nil
	}
	for _, r := range local {
		same := func(other mirrored.Resource) bool { return other.ID == r.ID && other.Kind == r.Kind }
		if r.Mirrored && !slices.ContainsFunc(source, same) {
			attempt(r, func() error { return s.kind(r.Kind).Delete(ctx, c.Stream, r) })
		}
	}
	for _, r := range source {
		if attempt(r, func() error { return s.importOne(ctx, c, r, &report) }) {
			report.Mirrored = append(report.Mirrored, Item{Kind: r.Kind, Name: r.Name})
		}
	}
	report.lacks(neverMirrored...)
	return report, failure
}

func (s *Standby) importOne(ctx context.Context, c *mirrored.Copy, r mirrored.Resource, report *Report) error {
	kind := s.kind(r.Kind)
	switch {
	case kind == nil:
		return mirrored.Refuse("this version of Runnel cannot mirror it; upgrade this cluster")
	case r.Problem != "":
		return mirrored.Refuse("%s", r.Problem)
	}
	missing, err := kind.Import(ctx, c, r)
	report.lacks(missing...)
	return err
}

func (r *Report) lacks(items ...Item) {
	for _, item := range items {
		item.Name, item.Reason = printable(item.Name), printable(item.Reason)
		r.NotMirrored = append(r.NotMirrored, item)
	}
}

// Activate completes the promotion of a stream's standbys, which start by themselves once the stream is
// writable. It does not need the source.
func (s *Standby) Activate(ctx context.Context, name string) error {
	s.announce(ctx)
	of, all, err := s.list(ctx, name)
	if err != nil {
		return err
	}
	if mirrored.StateOf(s.env.Broker, of.ID) == mirror.Copying {
		return stream.Errorf(stream.CodeInUse, "cannot start the consumers of stream %s before it is promoted", name)
	}
	for _, r := range all {
		if kind, ok := s.kind(r.Kind).(mirrored.Activator); ok && r.Mirrored {
			if err := kind.Activate(ctx, of, r); err != nil {
				return about(r, err)
			}
		}
	}
	return nil
}
