// Package invoker calls functions by name, for the Lambda API, event source mappings, delivery
// streams and SQL applications. A function runs on the node that invokes it.
package invoker

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/google/uuid"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/delivery/processing"
	"github.com/runnel-io/runnel/internal/aws/logsink"
	"github.com/runnel-io/runnel/internal/aws/principal"
	"github.com/runnel-io/runnel/internal/exec/procpool"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/service/functionsvc/internal/spool"
	"github.com/runnel-io/runnel/service/functionsvc/internal/store"
	"github.com/runnel-io/runnel/service/metricsvc"
	"github.com/runnel-io/runnel/stream"
)

const (
	// Action is the right to invoke a function. The callers of an Invoker check it.
	Action = "lambda:InvokeFunction"
	// MaxPayloadBytes limits an event and a response.
	MaxPayloadBytes = procpool.MaxPayloadBytes
	// capacityWait is how long a client's invocation waits for a process before it is throttled.
	capacityWait = 10 * time.Second
)

var errStopping error = stream.Errorf(stream.CodeUnavailable, "The node is shutting down. Try again.")

// Config configures an Invoker.
type Config struct {
	Store   *store.Store
	Runner  *procpool.Pool
	Logs    logsink.Sink
	Home    stream.Realm
	Guard   *auth.Guard
	Roles   principal.Roles
	Spool   spool.Dir
	Memory  *memory.Plan // may be nil
	Uploads bool         // uploaded functions may run on this node
	// Installed has the functions of --functions, and Remote those of --lambda-endpoint. Either may be
	// nil. Remote signs with the node's credentials, so only delivery and SQL reach it.
	Installed, Remote processing.Functions

	Monitor *supervise.Monitor  // receives the panics of background work; may be nil
	Metrics *metricsvc.Recorder // may be nil
}

// Request is one invocation.
type Request struct {
	ID            string // generated if empty
	Payload       []byte
	ClientContext string // JSON, or empty
	Tail          bool   // return the end of the function's output
	ArrivedMs     int64  // of the last record of a trigger's batch
	// Background is for callers that invoke continuously and bound their own memory. The invocation
	// may use a definition that is one second old, and waits for a process until the context ends.
	Background bool
}

// Result is the outcome of an invocation that reached the function.
type Result struct {
	RequestID string
	Version   string // that ran
	Payload   []byte // the response or, if Failed, an object with errorType and errorMessage
	Failed    bool   // the function returned an error, crashed or exceeded a limit
	Tail      []byte
	Duration  time.Duration

	failure procpool.Failure
}

// Invoker is safe for concurrent use. Its callers authorize invocations.
type Invoker struct {
	cfg           Config
	metrics       metrics
	calls, events budget

	life    context.Context // of asynchronous invocations; cancelled under mu
	stop    context.CancelFunc
	pending sync.WaitGroup

	mu    sync.Mutex
	known map[store.Ref]definition
}

// New returns an Invoker. It starts nothing.
func New(cfg Config) *Invoker {
	v := &Invoker{cfg: cfg, metrics: newMetrics(), known: map[store.Ref]definition{}}
	v.calls.share, v.events.share = cfg.Memory.Share(memory.Invocations), cfg.Memory.Share(memory.AsyncInvocations)
	v.life, v.stop = context.WithCancel(cfg.Monitor.Context(context.Background()))
	return v
}

// Run releases what deleted functions hold on this node. When ctx ends, it cancels the asynchronous
// invocations.
func (v *Invoker) Run(ctx context.Context) {
	supervise.Loop(ctx, func(ctx context.Context) {
		for retry.Sleep(ctx, time.Minute) {
			v.refreshAll(ctx)
		}
	})
	v.mu.Lock()
	v.stop()
	v.mu.Unlock()
	v.pending.Wait()
}

// Enabled returns an error unless this node accepts and runs uploaded code.
func (v *Invoker) Enabled() error {
	if !v.cfg.Uploads {
		return stream.Errorf(stream.CodeInvalidArgument, "This node does not accept or run uploaded functions. Start every node with --function-uploads to allow them.")
	}
	return nil
}

// Validate returns an error unless this node supports the runtime, handler, environment and memory size of f.
func (v *Invoker) Validate(f *store.Function) error {
	if err := v.cfg.Runner.Check(v.revision(f)); err != nil {
		return stream.Errorf(stream.CodeInvalidArgument, "%v", err)
	}
	return nil
}

// Check returns an error with stream.CodeNotFound unless the function exists.
func (v *Invoker) Check(ctx context.Context, ref store.Ref) error {
	if v.invokesInstalled(ref) {
		return nil
	}
	_, err := v.cfg.Store.Get(ctx, ref)
	return err
}

// Runnable returns an error unless the function exists and this node may run it.
func (v *Invoker) Runnable(ctx context.Context, ref store.Ref) error {
	if v.invokesInstalled(ref) {
		return nil
	}
	f, err := v.lookup(ctx, ref, false)
	if err != nil {
		return err
	}
	return v.checkState(f)
}

func (v *Invoker) checkState(f *store.Function) error {
	if f.EnvironmentLost() {
		return stream.Errorf(stream.CodeInUse, "%s", f.LostReason())
	}
	return v.Enabled()
}

// Invoke calls a function and waits for its result. An error is never the function's fault: it did
// not run, or was interrupted. A throttled invocation has stream.CodeOverloaded.
func (v *Invoker) Invoke(ctx context.Context, ref store.Ref, req Request) (Result, error) {
	if len(req.Payload) > MaxPayloadBytes {
		return Result{}, stream.Errorf(stream.CodeValidation, "The payload has %d bytes; the limit is %d.", len(req.Payload), MaxPayloadBytes)
	}
	if req.ID == "" {
		req.ID = uuid.NewString()
	}
	if !req.Background {
		release, err := v.calls.reserve(ref.Unqualified(), len(req.Payload))
		if err != nil {
			v.record(ctx, ref, req, Result{}, err)
			return Result{}, err
		}
		defer release()
	}
	if v.invokesInstalled(ref) {
		result, err := v.runInstalled(ctx, ref, req)
		v.record(ctx, ref, req, result, err)
		return result, err
	}
	const maxReloads = 3
	for reloads := 0; ; reloads++ {
		f, err := v.route(ctx, ref, req.Background && reloads == 0)
		if errors.Is(err, store.ErrCodeReplaced) && reloads < maxReloads {
			continue
		} else if err != nil {
			return Result{}, err
		}
		result, err := v.run(ctx, f, req)
		if !errors.Is(err, store.ErrCodeReplaced) || reloads == maxReloads {
			v.record(ctx, ref, req, result, err)
			return result, err
		}
	}
}

func (v *Invoker) run(ctx context.Context, f *store.Function, req Request) (Result, error) {
	if err := v.checkState(f); err != nil {
		return Result{}, err
	}
	if err := v.checkRole(f); err != nil {
		return Result{}, err
	}
	if f.Concurrency != nil && *f.Concurrency == 0 {
		return Result{}, throttled("the reserved concurrency of function %s is 0", f.Name)
	}
	call := procpool.Request{ID: req.ID, Payload: req.Payload, ClientContext: req.ClientContext}
	if !req.Background {
		call.MaxWait = capacityWait
	}
	r, err := v.cfg.Runner.Invoke(ctx, v.revision(f), call)
	switch {
	case errors.Is(err, procpool.ErrThrottled):
		return Result{}, throttled("%v", err)
	case errors.Is(err, procpool.ErrClosed):
		return Result{}, errStopping
	case err != nil && ctx.Err() == nil && stream.CodeOf(err) == stream.CodeInternal:
		return Result{}, stream.Errorf(stream.CodeUnavailable, "This node cannot run function %s: %v", f.Name, err)
	case !req.Tail:
		r.LogTail = nil
	}
	return Result{RequestID: req.ID, Version: f.VersionName(), Payload: r.Payload, Failed: r.Failure != "", Tail: r.LogTail, Duration: r.Duration, failure: r.Failure}, err
}

func throttled(format string, args ...any) error {
	return stream.Errorf(stream.CodeOverloaded, "Rate exceeded: %s.", fmt.Sprintf(format, args...))
}
