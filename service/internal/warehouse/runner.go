// Package warehouse runs Redshift scripts on the PostgreSQL servers that the operator names. It knows no API: a
// service passes in the caller's rights and a Sink. It stores and logs no SQL. See docs/services/query/warehouse.md.
package warehouse

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/internal/aws/principal"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lake/warehouses"
	"github.com/runnel-io/runnel/service/internal/lake"
	"github.com/runnel-io/runnel/service/internal/warehouse/redshiftsql"
	"github.com/runnel-io/runnel/stream"
)

// Action is the right to run SQL on a warehouse.
const Action = "runnel:QueryWarehouse"

const (
	// sessionBytes estimates what a running script holds: a statement's tokens, a chunk of a COPY, or a large row.
	sessionBytes = 16 << 20
	// The queue has room for maxQueued scripts, or fewer if they are larger than placeBytes.
	maxQueued, placeBytes = 100, 128 << 10
)

// Config configures a Runner.
type Config struct {
	Servers warehouses.List
	Home    stream.Realm
	Lake    *lake.Lake
	Roles   principal.Roles // for PassRole
	Guard   *auth.Guard     // for PassRole
	Memory  *memory.Plan    // may be nil

	Concurrency int             // scripts that run at once
	Timeout     time.Duration   // for waiting, and again for running
	Stopping    <-chan struct{} // ends all scripts when it is closed
}

// Authorize returns an error unless an action on a resource is allowed. It must evaluate policies with auth.Caller.AsOwner.
type Authorize = func(action, arn string) error

// Caller is the user on whose behalf a script runs.
type Caller struct {
	Account   string
	Authorize Authorize
	// PassRole returns the rights of a COPY that names a role. If it is nil or returns nil, they are the caller's.
	PassRole func(ctx context.Context, roleARN string) (Authorize, error)
}

// Request is a script to run.
type Request struct {
	Caller    Caller
	Warehouse string
	Script    string
	ReadOnly  bool   // the script must be one query, and can change nothing
	MaxRows   uint64 // of each result; 0 for all
}

// Sink receives the results of a script. An error from it ends the script.
type Sink interface {
	// Columns begins a result. It is not called for a statement that has none.
	Columns(ctx context.Context, columns []Column) error
	// Row gets nil for NULL. It may keep the strings, but not the slice or its pointers.
	Row(ctx context.Context, values []*string) error
	// Done ends each statement that succeeds.
	Done(ctx context.Context, summary Summary) error
}

// Summary describes a statement that has run.
type Summary struct {
	Command                    string // such as SELECT or CREATE TABLE
	Rows                       uint64 // that the sink got
	Truncated                  bool   // there were more than MaxRows
	WrittenRows                uint64
	ScannedFiles, ScannedBytes uint64 // by COPY
	RejectedRows               uint64 // that MAXERROR has let a COPY skip
	Elapsed                    time.Duration
	Warnings                   []string // where the result may differ from Redshift's
}

// Runner runs the scripts of one node. It is safe for concurrent use.
type Runner struct {
	cfg          Config
	queue, slots *semaphore.Weighted
}

// New returns a Runner. It connects to a server only to run a script.
func New(cfg Config) *Runner {
	return &Runner{cfg, semaphore.NewWeighted(maxQueued), semaphore.NewWeighted(int64(cfg.Concurrency))}
}

// ARN returns the resource of Action. A warehouse has one ARN whatever the region and spelling of a request, so
// that a Deny always applies.
func (r *Runner) ARN(account, name string) string {
	return awsarn.New("runnel", stream.Realm{Account: account, Region: r.cfg.Home.Region}, "warehouse/"+strings.ToLower(name))
}

// Run runs the statements of a script in one session, until one fails. The end of ctx cancels the script.
func (r *Runner) Run(ctx context.Context, req Request, sink Sink) error {
	server, err := r.find(req)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	supervise.Go(ctx, func() {
		select {
		case <-r.cfg.Stopping:
			cancel(stream.Errorf(stream.CodeUnknownOutcome, "the node shut down before the script had ended"))
		case <-ctx.Done():
		}
	})
	leave, err := r.enter(ctx, len(req.Script))
	if err != nil {
		return err
	}
	defer leave()
	statements, err := redshiftsql.Split(req.Script)
	if err == nil && req.ReadOnly {
		err = redshiftsql.CheckReadOnly(req.Script)
	}
	if err != nil {
		return invalid("%v", err)
	}
	running, stop := context.WithTimeoutCause(ctx, r.cfg.Timeout, invalid("the script ran for longer than %v; see --query-timeout", r.cfg.Timeout))
	defer stop()
	s := &session{cfg: &r.cfg, server: server, req: req, sink: sink}
	return s.run(running, statements)
}

func (r *Runner) find(req Request) (warehouses.Server, error) {
	if err := req.Caller.Authorize(Action, r.ARN(req.Caller.Account, req.Warehouse)); err != nil {
		return warehouses.Server{}, err
	}
	for _, s := range r.cfg.Servers {
		if s.Name == strings.ToLower(req.Warehouse) && s.Login != nil && cmp.Or(s.Login.Account, r.cfg.Home.Account) == req.Caller.Account {
			return s, nil
		}
	}
	remedy := fmt.Sprintf("%.128s=postgres://USER:PASSWORD@HOST:PORT/DATABASE", req.Warehouse)
	if req.Caller.Account != r.cfg.Home.Account {
		remedy += "?account=" + req.Caller.Account
	}
	return warehouses.Server{}, stream.Errorf(stream.CodeNotFound, "account %s has no warehouse %.128q with a login; start the nodes with --warehouses %s",
		req.Caller.Account, req.Warehouse, remedy)
}

// Names returns the warehouses in which a caller may run scripts.
func (r *Runner) Names(caller Caller) (names []string) {
	for _, s := range r.cfg.Servers {
		if _, err := r.find(Request{Caller: caller, Warehouse: s.Name}); err == nil {
			names = append(names, s.Name)
		}
	}
	return names
}

// enter waits for a slot and for the memory of a running script.
func (r *Runner) enter(ctx context.Context, scriptBytes int) (leave func(), err error) {
	places := int64(min(1+scriptBytes/placeBytes, maxQueued))
	if !r.queue.TryAcquire(places) {
		return nil, stream.Errorf(stream.CodeLimitExceeded, "too many warehouse scripts are waiting on this node; try again when some have ended")
	}
	defer r.queue.Release(places)
	ctx, cancel := context.WithTimeoutCause(ctx, r.cfg.Timeout,
		stream.Errorf(stream.CodeLimitExceeded, "the script waited for %v behind others; see --query-concurrency", r.cfg.Timeout))
	defer cancel()
	if r.slots.Acquire(ctx, 1) != nil {
		return nil, context.Cause(ctx)
	}
	share := r.cfg.Memory.Share(memory.Queries)
	if share.Acquire(ctx, sessionBytes) != nil {
		r.slots.Release(1)
		return nil, context.Cause(ctx)
	}
	return func() {
		share.Release(sessionBytes)
		r.slots.Release(1)
	}, nil
}
