package standby

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/service/internal/formatgate"
	"github.com/runnel-io/runnel/service/internal/mirrored"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/checkpoint"
	"github.com/runnel-io/runnel/stream"
)

const (
	// While an application runs, a node sends its state at most once in minInterval, and at about bytesPerSecond.
	minInterval    = 2 * time.Second
	bytesPerSecond = 256 << 10
	// deliveryTimeout is how long an export waits for the output of the checkpoint that it has read.
	deliveryTimeout = time.Second
)

var (
	errThroughDelivery = mirrored.Refuse("it reads the stream through a delivery stream; update it to read the stream itself")
	errNotFinalized    = mirrored.Refuse(`the source needs format version 7 to stop it; upgrade every node there, then run "runnel cluster finalize"`)
	errLargeState      = mirrored.Refuse("its checkpoint exceeds %d MiB, or over %d MiB of its output wait for functions",
		checkpoint.MaxImageBytes>>20, checkpoint.MaxRecordBytes>>20)
	errSlowOutput = mirrored.Refuse("its output is delivered too slowly for a checkpoint to be copied; a planned promotion waits for that output")
)

// lastExport is the outcome of the last attempt to read an application's state, which holds until next.
type lastExport struct {
	next time.Time
	err  error
}

// Export implements mirrored.Kind.
func (k *Kind) Export(ctx context.Context, s mirrored.Stream, r *mirrored.Resource) error {
	a, err := k.manager.Apps.Get(ctx, k.key(*r))
	switch {
	case err != nil:
		return err
	case a.SharedID() != r.ID || a.Status == app.Deleting || a.Input == nil || k.manager.StreamOf(a.Input.Source) != s.ID:
		return stream.Errorf(stream.CodeUnavailable, "it has just been changed")
	case a.Realm != s.Realm:
		return mirrored.ErrOtherRealm
	case a.Input.Source.Kind != app.Stream:
		return errThroughDelivery
	case k.env.Broker.Topology().Version < formatgate.Version7:
		return errNotFinalized
	}
	e := exported{
		Version: wireVersion, Summary: a.Summary, Definition: a.Definition, Run: a.Run, Tags: a.Tags,
		BoundRoles: slices.Sorted(maps.Keys(a.Roles)), Stream: s.ID, Stopped: mirrored.StateOf(k.env.Broker, s.ID) == mirror.Stopped,
	}
	if reason := a.RestoreReason(k.manager.ClusterID()); reason != "" && a.Status.Active() {
		e.Summary.Status, e.Summary.StopReason = app.Ready, reason
	}
	if e.Stopped {
		r.State, err = k.readState(ctx, a)
	} else if r.State, err = k.pacedState(ctx, a); err == mirrored.ErrChanging || err == errSlowOutput { // errors.Is compares only codes
		e.Stale, err = err.Error(), nil // the target still needs the outputs, to stop the streams in order
	}
	if err == nil {
		r.Definition, err = json.Marshal(e)
	}
	return err
}

// Positions implements mirrored.Positioner.
func (k *Kind) Positions(ctx context.Context, s mirrored.Stream, r mirrored.Resource) (all []mirror.Checkpoint, _ error) {
	var p checkpoint.Progress
	a, err := k.manager.Apps.Get(ctx, k.key(r))
	if err == nil && a.Run.Number > 0 {
		p, err = checkpoint.ReadProgress(ctx, k.env.KV, a.ID)
	}
	if stream.CodeOf(err) == stream.CodeNotFound {
		return nil, nil
	} else if err != nil || p.Cursor.Stream != s.ID {
		return nil, err
	}
	for _, shard := range slices.Sorted(maps.Keys(p.Cursor.Next)) {
		all = append(all, mirror.Checkpoint{Shard: shard, Next: p.Cursor.Next[shard]})
	}
	return all, nil
}

// pacedState is readState if that is due. Otherwise it repeats the last refusal, or returns nothing.
func (k *Kind) pacedState(ctx context.Context, a *app.Application) ([]byte, error) {
	var last lastExport
	k.mu.Lock()
	one := k.known[a.ID]
	if one != nil && one.Summary == a.Summary {
		last = one.export
	}
	k.mu.Unlock()
	if time.Now().Before(last.next) {
		return nil, last.err
	}
	encoded, err := k.readState(ctx, a)
	size := len(encoded)
	if err == errLargeState || err == mirrored.ErrChanging {
		size = checkpoint.MaxImageBytes / 2
	}
	if one != nil && (err == nil || mirrored.Refused(err)) {
		k.mu.Lock()
		defer k.mu.Unlock()
		one.export = lastExport{time.Now().Add(max(minInterval, time.Duration(size)*time.Second/bytesPerSecond)), err}
	}
	return encoded, err
}

// readState returns the encoded state of this generation of an application, once its output has been delivered.
func (k *Kind) readState(ctx context.Context, a *app.Application) ([]byte, error) {
	image, err := checkpoint.ReadImage(ctx, k.env.KV, k.env.Keys, a.ID)
	switch {
	case errors.Is(err, checkpoint.ErrChanged):
		return nil, mirrored.ErrChanging
	case errors.Is(err, checkpoint.ErrTooLarge):
		return nil, errLargeState
	case errors.Is(err, checkpoint.ErrNoKey), errors.Is(err, checkpoint.ErrUnreadable):
		return nil, mirrored.Refuse("%v", err)
	case err != nil:
		return nil, err
	}
	if now, err := k.manager.Apps.Get(ctx, a.Key); err != nil || now.ID != a.ID || now.Generation != a.Generation {
		return nil, stream.Errorf(stream.CodeUnavailable, "it has just been changed")
	}
	if err := k.awaitOutput(ctx, a, image); err != nil {
		return nil, err
	}
	s := state{image, ends{}}
	// A standby has no outboxes, but its checkpoint still follows the output in its definition's streams.
	for _, name := range slices.Concat([]string{a.Input.Source.FullName(k.env.Home)}, image.Streams(), k.describe(a).outputs) {
		realm, plain := k.env.Home.Split(name)
		if _, done := s.needs[plain]; !done && realm == a.Realm {
			if s.needs[plain], err = k.lastRecords(ctx, name); err != nil {
				return nil, err
			}
		}
	}
	return s.encode(), nil
}

func (k *Kind) awaitOutput(ctx context.Context, a *app.Application, image *checkpoint.Image) error {
	deadline := time.Now().Add(deliveryTimeout)
	for _, name := range image.Streams() {
		for {
			delivered, problem, err := image.Delivered(ctx, k.env.KV, a.ID, name)
			if err != nil {
				return err
			}
			if delivered {
				break
			}
			if late := time.Now().After(deadline); late && problem == "" {
				return errSlowOutput
			} else if late {
				return mirrored.Refuse("%s", undelivered(name, problem))
			}
			if err := retry.Wait(ctx, pollInterval); err != nil {
				return err
			}
		}
	}
	return nil
}

func undelivered(name, problem string) string {
	text := "it has undelivered output for stream " + name
	if stream.Hidden(name) {
		text = "it has undelivered output for a delivery stream"
	}
	if problem != "" {
		text += ": " + problem
	}
	return text
}

// lastRecords leaves out the shards whose records have all expired, because a copy may never have had them.
func (k *Kind) lastRecords(ctx context.Context, name string) (map[uint32]stream.Position, error) {
	s, ok := k.env.Broker.Cluster().Metadata().Stream(name)
	if !ok {
		return nil, nil
	}
	shards, err := k.env.Broker.Mirrors().Progress(ctx, s.ID)
	last, horizonMs := map[uint32]stream.Position{}, k.env.Broker.Caps().HorizonMs(s, k.env.Now().UnixMilli())
	for _, p := range shards {
		if p.Last.Position > 0 && p.Last.ArrivedMs >= horizonMs {
			last[p.Shard] = p.Last.Position
		}
	}
	return last, err
}
