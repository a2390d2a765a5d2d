// Package standby lets a mirror move SQL applications between clusters; see package mirrored.
//
// A checkpoint travels whole, together with the definition that it belongs to. Its output for streams does
// not: the source sends a checkpoint only after that output has been delivered, and the target stores it only
// after its copies have the input and the output. A standby therefore never skips a row. In a planned
// promotion the application stops before its output streams do, so it repeats none either.
package standby

import (
	"context"
	"sync"
	"time"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/internal/formatgate"
	"github.com/runnel-io/runnel/service/internal/mirrored"
	"github.com/runnel-io/runnel/service/internal/resource"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/checkpoint"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/control"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/runner"
	"github.com/runnel-io/runnel/stream"
)

const (
	pollInterval = 25 * time.Millisecond
	// drainTimeout is how long one call of AwaitStop waits for undelivered output.
	drainTimeout = 20 * time.Second

	feature = "a standby of a SQL application"
)

// Kind implements mirrored.Kind. It is safe for concurrent use.
type Kind struct {
	env     *service.Env
	manager *control.Manager
	runner  *runner.Runner

	mu      sync.Mutex
	known   map[string]*known        // by application ID
	pending map[string]*pendingState // by the ID of a standby
	// writes has, likewise, the output streams of the running original as of the last import. The stored
	// definition can be older, because it waits for its checkpoint.
	writes map[string][]string
}

// known is what this node remembers of one version of an application, because mirrors ask every second.
type known struct {
	app.Summary
	source  *app.Resource // nil without an input
	outputs []string      // the full names of streams
	export  lastExport    // guarded by Kind.mu
}

var _ interface {
	mirrored.Activator
	mirrored.Adopter
	mirrored.Positioner
	mirrored.Writer
} = (*Kind)(nil)

// New returns the Kind of a node's applications.
func New(env *service.Env, m *control.Manager, r *runner.Runner) *Kind {
	return &Kind{env: env, manager: m, runner: r, pending: map[string]*pendingState{}, writes: map[string][]string{}}
}

// all returns the applications that are not being deleted.
func (k *Kind) all(ctx context.Context) (all []*known, _ error) {
	if !k.env.KV.InUse() {
		return nil, nil
	}
	summaries, err := k.manager.Apps.All(ctx)
	if err != nil {
		return nil, err
	}
	k.mu.Lock()
	before, now := k.known, map[string]*known{}
	k.mu.Unlock()
	for _, s := range summaries {
		one := before[s.ID]
		if one == nil || one.Summary != s {
			a, err := k.manager.Apps.Get(ctx, s.Key)
			if stream.CodeOf(err) == stream.CodeNotFound {
				continue
			} else if err != nil {
				return nil, err
			}
			one = k.describe(a)
		}
		if now[one.ID] = one; one.Status != app.Deleting {
			all = append(all, one)
		}
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.known = now
	for id := range k.writes {
		if now[id] == nil || now[id].Mirror.Copy == 0 {
			delete(k.pending, id)
			delete(k.writes, id)
		}
	}
	return all, nil
}

func (k *Kind) describe(a *app.Application) *known {
	one := &known{Summary: a.Summary}
	if a.Input != nil {
		one.source = new(a.Input.Source)
	}
	for _, o := range a.Outputs {
		if o.Destination.Kind == app.Stream {
			one.outputs = append(one.outputs, o.Destination.FullName(k.env.Home))
		}
	}
	return one
}

// List implements mirrored.Kind. It includes the applications that read s through a delivery stream, so
// that Export can refuse them.
func (k *Kind) List(ctx context.Context, s mirrored.Stream) (found []mirrored.Resource, _ error) {
	all, err := k.all(ctx)
	for _, a := range all {
		if a.source != nil && k.manager.StreamOf(*a.source) == s.ID {
			found = append(found, mirrored.Resource{
				Name: s.Realm.Full(a.Realm, a.Name), ID: a.SharedID(), Key: k.env.Home.Full(a.Realm, a.Name), Mirrored: a.Mirror.Copy == s.ID,
			})
		}
	}
	return found, err
}

// Writes implements mirrored.Writer.
func (k *Kind) Writes(ctx context.Context) (writes []mirrored.Write, _ error) {
	all, err := k.all(ctx)
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, a := range all {
		outputs, imported := k.writes[a.ID]
		if !imported && a.Mirror.Copy != 0 && (a.Status.Active() || a.StopReason == app.NoCheckpointReason) {
			outputs = a.outputs
		}
		for _, to := range outputs {
			writes = append(writes, mirrored.Write{Name: a.Name, From: a.Mirror.Copy, To: to})
		}
	}
	return writes, err
}

// noteWrites remembers the outputs of a standby's original, whose definition and status a has.
func (k *Kind) noteWrites(id string, a *app.Application) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.writes[id] = nil; a.Status.Active() {
		k.writes[id] = k.describe(a).outputs
	}
}

func (k *Kind) key(r mirrored.Resource) app.Key {
	realm, name := k.env.Home.Split(r.Key)
	return app.Key{Realm: realm, Name: name}
}

// fence takes the lease of an application that has been started, which ends any session.
func (k *Kind) fence(ctx context.Context, a *app.Application) (*checkpoint.Lease, error) {
	lease, err := checkpoint.Acquire(ctx, k.env.KV, k.env.Keys, a.ID, a.Generation)
	if err != nil {
		return nil, err
	}
	now, err := k.manager.Apps.Get(ctx, a.Key)
	if stream.CodeOf(err) == stream.CodeNotFound || err == nil && now.ID != a.ID {
		if err = lease.Delete(ctx); err == nil { // Acquire has created it again
			err = stream.Errorf(stream.CodeUnavailable, "it has just been deleted")
		}
	}
	return lease, err
}

// AwaitStop implements mirrored.Kind. It also waits until the streams that accept it have the application's
// output. Export reports any that is left.
func (k *Kind) AwaitStop(ctx context.Context, _ mirrored.Stream, r mirrored.Resource) error {
	a, err := k.manager.Apps.Get(ctx, k.key(r))
	if err != nil || a.Run.Number == 0 || a.Input == nil || a.Input.Source.Kind != app.Stream {
		return err
	}
	k.runner.AwaitHold(ctx, a)
	lease, err := k.fence(ctx, a)
	if err != nil {
		return err
	}
	deadline := time.Now().Add(drainTimeout)
	for _, t := range lease.Targets() {
		for k.accepts(t.Stream) {
			bytes, problem, err := checkpoint.Backlog(ctx, k.env.KV, a.ID, t)
			if err != nil {
				return err
			}
			if bytes == 0 {
				break
			}
			if time.Now().After(deadline) || !retry.Sleep(ctx, pollInterval) {
				return stream.Errorf(stream.CodeUnavailable, "%s", undelivered(t.Stream, problem))
			}
		}
	}
	return nil
}

func (k *Kind) accepts(name string) bool {
	s, ok := k.env.Broker.Cluster().Metadata().Stream(name)
	return ok && s.Settings().Mirror.State == mirror.Writable
}

// Adopt implements mirrored.Adopter. The application keeps its checkpoint until an import.
func (k *Kind) Adopt(ctx context.Context, s mirrored.Stream, r mirrored.Resource) error {
	if err := k.env.Broker.Cluster().RequireVersion(ctx, formatgate.Version7, feature); err != nil {
		return err
	}
	a, err := k.manager.Apps.Update(ctx, k.key(r), func(a *app.Application) error {
		if a.Mirror.Copy == s.ID || a.Input == nil || a.Input.Source.Kind != app.Stream {
			return resource.ErrUnchanged
		}
		a.Mirror.Copy, a.Generation = s.ID, a.Generation+1
		return nil
	})
	if err == nil && a.Mirror.Copy == s.ID && a.Run.Number > 0 {
		_, err = k.fence(ctx, a) // a node that has not seen the mark would take the copy for its own source
	}
	return err
}

// Activate implements mirrored.Activator. The application is an ordinary one afterwards.
func (k *Kind) Activate(ctx context.Context, s mirrored.Stream, r mirrored.Resource) error {
	_, err := k.manager.Apps.Update(ctx, k.key(r), func(a *app.Application) error {
		if a.Mirror.Copy != s.ID {
			return resource.ErrUnchanged
		}
		a.Mirror.Copy = 0
		return nil
	})
	if err == nil {
		_, err = k.all(ctx) // frees its pending state
	}
	return err
}

// Delete implements mirrored.Kind. It waits until the application is gone, so that its name is free and it
// cannot read a stream that replaces s.
func (k *Kind) Delete(ctx context.Context, _ mirrored.Stream, r mirrored.Resource) error {
	err := k.manager.Delete(ctx, k.key(r), time.Time{})
	for err == nil {
		var a *app.Application
		if a, err = k.manager.Apps.Get(ctx, k.key(r)); err != nil || a.Status != app.Deleting {
			break
		}
		err = retry.Wait(ctx, 4*pollInterval)
	}
	if stream.CodeOf(err) == stream.CodeNotFound {
		return nil
	}
	return err
}
