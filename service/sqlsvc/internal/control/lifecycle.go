package control

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/engine"
	"github.com/runnel-io/runnel/stream"
)

// transitionWait is how long a call waits for the previous transition to complete.
const transitionWait = 5 * time.Second

// From is where reading a source begins.
type From struct {
	Position    app.Position
	TimestampMs int64 // for app.AtTimestamp
}

// NotRunnableError rejects a start, or an update of a running application.
type NotRunnableError struct {
	InCode bool // the fault is in the SQL code
	cause  error
}

func (e *NotRunnableError) Error() string { return e.cause.Error() }
func (e *NotRunnableError) Unwrap() error { return e.cause }

// Start checks the code of a READY application and requests its start, by default from app.Now.
// inputID must be empty or the ID of the input.
func (m *Manager) Start(ctx context.Context, may Authorize, k app.Key, inputID string, from From) error {
	m.awaitTransition(ctx, k)
	_, err := m.Apps.Update(ctx, k, func(a *app.Application) error {
		if a.Status != app.Ready {
			return wrongState(a, "started")
		}
		if inputID != "" && a.Input != nil && inputID != a.Input.ID {
			return invalid("Application %s has no input with ID %s. The ID of its input is %s.", a.Name, inputID, a.Input.ID)
		}
		if err := m.AuthorizeAll(ctx, m.delegate(may, a), &a.Definition); err != nil {
			return err
		}
		if err := m.checkRunnable(a.Realm, &a.Definition); err != nil {
			return err
		}
		a.Run = app.Run{
			Number: a.Run.Number + 1, Position: cmp.Or(from.Position, app.Now), FromMs: m.Now().UnixMilli(),
			ArrivalTime: a.Tags[app.RowtimeTag] == app.RowtimeArrival, Cluster: m.ClusterID(),
		}
		if from.Position == app.AtTimestamp {
			a.Run.FromMs = from.TimestampMs
		}
		if m.StreamOf(a.Input.Source) != a.Mirror.Copy { // it is no standby without its copy
			a.Mirror.Copy = 0
		}
		a.StopReason = ""
		request(a, app.Starting)
		return nil
	})
	return err
}

// Stop requests that an application stop. It also stops one that cannot complete a start or update.
func (m *Manager) Stop(ctx context.Context, k app.Key) error {
	m.awaitTransition(ctx, k)
	_, err := m.Apps.Update(ctx, k, func(a *app.Application) error {
		if !a.Status.Active() {
			return wrongState(a, "stopped")
		}
		request(a, app.Stopping)
		return nil
	})
	return err
}

// Delete requests the deletion of an application in any state. If created is not zero, the
// application must have been created in that second.
func (m *Manager) Delete(ctx context.Context, k app.Key, created time.Time) error {
	a, err := m.Apps.Update(ctx, k, func(a *app.Application) error {
		if actual := time.UnixMilli(a.CreatedMs); !created.IsZero() && created.Unix() != actual.Unix() {
			return stream.Errorf(stream.CodeFenced, "Application %s was created at %s, which is not the given CreateTimestamp.", a.Name, actual.UTC().Format(time.RFC3339))
		}
		if a.Status != app.Deleting {
			request(a, app.Deleting)
		}
		return nil
	})
	if err == nil && a.Run.Number == 0 {
		_ = m.Apps.Remove(ctx, a.Summary) // it has no checkpoints; if this fails, a runner removes it
	}
	return err
}

func request(a *app.Application, next app.Status) { a.Status, a.Generation = next, a.Generation+1 }

func wrongState(a *app.Application, verb string) error {
	message := fmt.Sprintf("Application %s cannot be %s while it is %s.", a.Name, verb, a.Status)
	if a.Status == app.Ready && a.StopReason != "" {
		message += " It stopped by itself: " + a.StopReason
	}
	return stream.Errorf(stream.CodeInUse, "%s", message)
}

// awaitTransition gives a transition time to complete. That usually takes a moment, and scripts
// that make two calls in a row would otherwise fail only now and then. The caller's own read
// reports any error.
func (m *Manager) awaitTransition(ctx context.Context, k app.Key) {
	ctx, cancel := context.WithTimeout(ctx, transitionWait)
	defer cancel()
	for {
		changed := m.Apps.Changed()
		if a, err := m.Apps.Get(ctx, k); err != nil || a.Status == app.Ready || a.Status == app.Running {
			return
		}
		select {
		case <-changed:
		case <-time.After(50 * time.Millisecond): // another node may complete it
		case <-ctx.Done():
			return
		}
	}
}

// checkRunnable rejects what can never work. A missing stream or object is accepted, because the
// application waits for it.
func (m *Manager) checkRunnable(of stream.Realm, d *app.Definition) error {
	if d.Input == nil {
		return &NotRunnableError{cause: invalid("An application needs an input in order to run.")}
	}
	for _, f := range d.Functions() {
		if err := m.checkFunction(of, f); err != nil {
			return &NotRunnableError{cause: err}
		}
	}
	for _, o := range d.Outputs {
		if o.Destination.Kind != app.Delivery {
			continue
		}
		if to, err := m.Broker.LookupDelivery(o.Destination.FullName(m.Home)); err == nil && !to.OwnSource {
			return &NotRunnableError{cause: invalid("Output %s cannot write to %s, which reads a stream and accepts no puts. Write to that stream instead.", o.Stream, o.Destination.ARN)}
		}
	}
	m.compiling.Lock()
	defer m.compiling.Unlock()
	reserved := m.Memory.Share(memory.SQL).Reserve()
	defer reserved.Release()
	_, err := d.Compile(reserved.GrowTo)
	if errors.Is(err, engine.ErrNoMemory) {
		return err
	}
	if err != nil {
		return &NotRunnableError{InCode: true, cause: invalid("%v", err)}
	}
	return nil
}

func (m *Manager) checkFunction(of stream.Realm, r app.Resource) error {
	if f := r.Function(); m.FunctionsOf == nil || !m.FunctionsOf(of).Has(f) {
		return invalid("This server has no function %s that it can run. Upload it, which needs --function-uploads, or have an operator add it with --functions or --lambda-endpoint.", f.Name)
	}
	return nil
}
