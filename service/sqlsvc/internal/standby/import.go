package standby

import (
	"bytes"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/runnel-io/runnel/broker/datakeys"
	"github.com/runnel-io/runnel/internal/aws/envelope"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/service/internal/formatgate"
	"github.com/runnel-io/runnel/service/internal/mirrored"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/checkpoint"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/runner"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/source"
	"github.com/runnel-io/runnel/stream"
)

const (
	// lastStateTimeout is how long one import waits for the copies to reach the state of a stopped application.
	lastStateTimeout = 10 * time.Second
	// maxPendingAge ends the wait for records that have expired or were lost before they could be copied.
	maxPendingAge = 15 * time.Minute
)

// pendingState is a state that waits for the copies to reach it. The newest one would never be reached while
// a mirror lags.
type pendingState struct {
	resource mirrored.Resource // without its State
	state    state
	copy     stream.StreamID
	received time.Time
}

// Import implements mirrored.Kind.
func (k *Kind) Import(ctx context.Context, c *mirrored.Copy, r mirrored.Resource) ([]mirrored.Item, error) {
	if err := k.env.Broker.Cluster().RequireVersion(ctx, formatgate.Version7, feature); err != nil {
		return nil, err
	}
	old, err := k.find(ctx, c, r)
	if err != nil {
		return nil, err
	}
	a, e, missing, err := k.define(ctx, c, r, old)
	if err != nil {
		return nil, err
	}
	if e.Stale != "" {
		missing = append(missing, mirrored.Item{Kind: "checkpoint of SQL application", Name: r.Name, Reason: e.Stale})
	}
	if old == nil || old.Mirror.Copy != c.ID || old.StopReason == app.NoCheckpointReason {
		waiting := *a
		if a.Run.Number > 0 { // without its checkpoint, it could skip records
			waiting.Status, waiting.StopReason = app.Ready, app.NoCheckpointReason
		}
		if old, err = k.save(ctx, old, &waiting); err != nil {
			return nil, err
		}
	}
	k.noteWrites(old.ID, a)
	var received *pendingState
	if len(r.State) > 0 {
		received = &pendingState{resource: r, copy: c.ID, received: time.Now()}
		received.resource.State, received.resource.Definition = nil, slices.Clone(r.Definition)
		if received.state, err = decodeState(slices.Clone(r.State)); err != nil { // a part must not keep the whole snapshot
			return nil, err
		}
	}
	if e.Stopped {
		return missing, k.importLast(ctx, c, old, received)
	}
	return missing, k.importPending(ctx, c, old, received)
}

// find returns the standby of a resource, or nil. It may be one of an earlier copy, which has been deleted.
func (k *Kind) find(ctx context.Context, c *mirrored.Copy, r mirrored.Resource) (*app.Application, error) {
	switch a, err := k.manager.Apps.Get(ctx, app.Key{Realm: c.Realm, Name: r.Name}); {
	case stream.CodeOf(err) == stream.CodeNotFound:
		return nil, nil
	case err != nil:
		return nil, err
	case a.Status == app.Deleting:
		return nil, stream.Errorf(stream.CodeUnavailable, "an application with its name is still being deleted")
	case a.SharedID() != r.ID || a.Mirror.Copy == 0:
		return nil, mirrored.ErrTaken
	case a.Mirror.Copy != c.ID && mirrored.StateOf(k.env.Broker, a.Mirror.Copy) == mirror.Copying:
		return nil, stream.Errorf(stream.CodeUnavailable, "its standby still reads another stream")
	default:
		return a, nil
	}
}

func (k *Kind) setPending(id string, p *pendingState) (old *pendingState) {
	k.mu.Lock()
	defer k.mu.Unlock()
	old = k.pending[id]
	if k.pending[id] = p; p == nil {
		delete(k.pending, id)
	}
	return old
}

// importPending stores the state of an earlier call if the copies have reached it. A state that has just been
// received, which may be nil, takes its place. It always waits for the next call, so that a new mirror has
// created the copies of the outputs.
func (k *Kind) importPending(ctx context.Context, c *mirrored.Copy, old *app.Application, received *pendingState) error {
	p := k.setPending(old.ID, received)
	if p == nil || p.copy != c.ID {
		return nil
	}
	lacking, err := k.lacking(ctx, c, old, p.state)
	if err == nil && lacking == "" {
		return k.install(ctx, c, old, p)
	}
	if received == nil || time.Since(p.received) < maxPendingAge {
		k.setPending(old.ID, p)
	}
	return err
}

// importLast returns nil only if the standby has the state with which its original has stopped.
func (k *Kind) importLast(ctx context.Context, c *mirrored.Copy, old *app.Application, p *pendingState) error {
	if k.setPending(old.ID, nil); p == nil {
		return errMalformed
	}
	for {
		switch lacking, err := k.lacking(ctx, c, old, p.state); {
		case err != nil:
			return err
		case lacking == "":
			return k.install(ctx, c, old, p)
		case time.Since(p.received) > lastStateTimeout || !retry.Sleep(ctx, 2*pollInterval):
			return stream.Errorf(stream.CodeUnavailable, "its last checkpoint is ahead of %s", lacking)
		}
	}
}

// lacking names what has not yet reached a state, or returns "".
func (k *Kind) lacking(ctx context.Context, c *mirrored.Copy, a *app.Application, s state) (string, error) {
	// New records would otherwise arrive in windows that the source has closed.
	if a.Run.ArrivalTime && s.Progress.TimeMs > k.env.Now().UnixMilli() {
		return "this cluster's clock", nil
	}
	meta := k.env.Broker.Cluster().Metadata()
	for _, name := range slices.Sorted(maps.Keys(s.needs)) {
		local, ok := meta.Stream(k.env.Home.Full(c.Realm, name))
		if !ok || local.Settings().Mirror.State != mirror.Copying {
			continue // its records stay at the source
		}
		shards, err := k.env.Broker.Mirrors().Progress(ctx, local.ID)
		if err != nil {
			return "", err
		}
		reached := 0
		for _, p := range shards {
			if last, needed := s.needs[name][p.Shard]; needed && (p.Closed || p.Last.Position >= last) {
				reached++
			}
		}
		if reached < len(s.needs[name]) {
			return "the copy of stream " + name, nil
		}
	}
	return "", nil
}

// install stores a checkpoint, and then the definition and status that it belongs to. It writes only what differs.
func (k *Kind) install(ctx context.Context, c *mirrored.Copy, old *app.Application, p *pendingState) error {
	a, e, _, err := k.define(ctx, c, p.resource, old)
	if err != nil {
		return err
	}
	if follow(old, a); a.Run.Number > 0 {
		image := *p.state.Image
		moveCursor(&image.Progress.Cursor, e.Stream, c.ID)
		if partial := image.Progress.Partial; partial != nil {
			image.Progress.Partial = new(*partial)
			moveCursor(&image.Progress.Partial.Cursor, e.Stream, c.ID)
		}
		if image.Setup = slices.Clone(image.Setup); len(image.Setup) > 0 {
			image.Setup[0], err = runner.MoveSetup(image.Setup[0], e.Summary.Generation, a.Generation, func(d *app.Definition) { relocate(c, d) })
			if err != nil {
				return errMalformed
			}
		}
		if err := k.replaceCheckpoint(ctx, c, old, &image); err != nil {
			return err
		}
	}
	_, err = k.save(ctx, old, a)
	return err
}

// moveCursor changes only the stream's ID, because a copy has the shards and positions of its source.
func moveCursor(c *source.Cursor, from, to stream.StreamID) {
	if c.Stream == from {
		c.Stream = to
	} else { // it has read nothing of this stream
		c.Stream, c.Next = 0, nil
	}
}

func (k *Kind) replaceCheckpoint(ctx context.Context, c *mirrored.Copy, old *app.Application, image *checkpoint.Image) error {
	stored, err := checkpoint.ReadImage(ctx, k.env.KV, k.env.Keys, old.ID)
	readable := err == nil // one that is not is replaced
	if !readable {
		stored = &checkpoint.Image{}
	}
	key, err := k.dataKey(ctx, c, stored.Key())
	if err != nil {
		return err
	}
	if readable && len(stored.Streams()) == 0 && sameJSON(key, stored.Key()) && bytes.Equal(state{Image: stored}.encode(), state{Image: image}.encode()) {
		return nil
	}
	lease, err := k.fence(ctx, old)
	if err == nil {
		err = k.env.Broker.Cluster().ReadBarrier(ctx)
	}
	if err != nil {
		return err
	}
	// A session that begins after this check fences the lease, so a slow import cannot undo its work.
	if mirrored.StateOf(k.env.Broker, c.ID) != mirror.Copying {
		return stream.Errorf(stream.CodeFenced, "stream %s has been promoted", c.Name)
	}
	return lease.Replace(ctx, image, key)
}

// dataKey returns the key for a checkpoint over the copy, or nil if that is not encrypted. stored may be nil.
func (k *Kind) dataKey(ctx context.Context, c *mirrored.Copy, stored *envelope.Ref) (*envelope.Ref, error) {
	s, ok := k.env.Broker.Cluster().Metadata().StreamByID(c.ID)
	if !ok || s.Settings().KeyID == "" {
		return nil, nil
	}
	var key *envelope.Key
	var err error
	switch keys := s.Settings().DataKeys; {
	case len(keys) > 0:
		key, err = k.env.Keys.Get(ctx, envelope.Ref{Purpose: datakeys.Purpose(s.ID), Wrapped: keys[len(keys)-1].Wrapped})
	case stored != nil:
		key, err = k.env.Keys.Get(ctx, *stored)
	default: // the copy has no records, but windows can outlive theirs
		key, err = k.env.Keys.Generate(ctx, s.Settings().KeyID, datakeys.Purpose(s.ID))
	}
	if err != nil {
		return nil, mirrored.Refuse("the key of the copy cannot be used: %v", err)
	}
	return new(key.Ref()), nil
}

// follow gives a the ID of old, and the next generation if they differ. Generations are local, because leases
// and jobs rely on them to rise.
func follow(old, a *app.Application) (changed bool) {
	a.ID, a.Generation = old.ID, old.Generation
	if changed = a.Summary != old.Summary || !sameJSON(a, old); changed {
		a.Generation++
	}
	return changed
}

// save stores a standby in the place of old, which may be nil, and returns what is stored.
func (k *Kind) save(ctx context.Context, old, a *app.Application) (*app.Application, error) {
	if old == nil {
		a.Generation = 1
		return a, k.manager.Apps.Create(ctx, a)
	}
	if !follow(old, a) {
		return old, nil
	}
	return k.manager.Apps.Update(ctx, a.Key, func(stored *app.Application) error {
		if stored.Summary != old.Summary {
			return stream.Errorf(stream.CodeUnavailable, "its standby has just been changed")
		}
		*stored = *a
		return nil
	})
}
