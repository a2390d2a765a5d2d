package runner

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/checkpoint"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
	"github.com/runnel-io/runnel/stream"
)

// Activity describes a running application. Its counters begin at SinceMs, when the application
// was last started, updated or moved to another node.
type Activity struct {
	app.Key
	Node    string `json:"node"`
	SinceMs int64  `json:"sinceMs"`

	InputID      string `json:"inputId"`
	InputRecords int64  `json:"inputRecords"`
	InputBytes   int64  `json:"inputBytes"`
	OutputRows   int64  `json:"outputRows"`
	ErrorRows    int64  `json:"errorRows"`
	Checkpoints  int64  `json:"checkpoints"`
	Rates        Rates  `json:"rates"`

	Losses value.Losses `json:"losses,omitzero"`

	BehindMs   int64 `json:"behindMs"`
	StateBytes int64 `json:"stateBytes"`
	StateLimit int64 `json:"stateLimit"`

	Preprocessor FunctionActivity `json:"preprocessor"`
	Outputs      []OutputActivity `json:"outputs"`
	// Problems says what keeps records from flowing. The application retries by itself.
	Problems []string `json:"problems"`
}

// Rates are averages per second over the last ten seconds.
type Rates struct {
	InputRecords float64 `json:"inputRecords"`
	InputBytes   float64 `json:"inputBytes"`
	OutputRows   float64 `json:"outputRows"`
	ErrorRows    float64 `json:"errorRows"`
}

// OutputActivity counts what one output has produced.
type OutputActivity struct {
	ID       string           `json:"id"`
	Rows     int64            `json:"rows"`
	Bytes    int64            `json:"bytes"`
	Function FunctionActivity `json:"function"`
}

// FunctionActivity counts the batches that were passed to a function, and their results.
type FunctionActivity struct {
	Calls          int64         `json:"calls"`
	FailedCalls    int64         `json:"failedCalls"`
	Duration       time.Duration `json:"duration"`
	OkRecords      int64         `json:"okRecords"`
	OkBytes        int64         `json:"okBytes"` // of a pre-processor
	DroppedRecords int64         `json:"droppedRecords"`
	FailedRecords  int64         `json:"failedRecords"`
}

// callActivity takes the ID of an application.
const callActivity broker.ServiceCall[string, Activity] = "sql.activity"

// Activity asks the node that runs an application. The error has CodeUnavailable while none does,
// or CodeInvalidArgument if none should.
func (r *Runner) Activity(ctx context.Context, a app.Summary) (Activity, error) {
	return atOwner(ctx, r, a, callActivity, a.ID)
}

func atOwner[Req, Resp any](ctx context.Context, r *Runner, a app.Summary, call broker.ServiceCall[Req, Resp], req Req) (resp Resp, err error) {
	if !a.Status.Active() {
		return resp, notRunning(a)
	}
	err = r.owner.WithNode(ctx, checkpoint.Partition(a.ID), func(ctx context.Context, node string) (err error) {
		resp, err = call.At(ctx, r.broker, node, req)
		return err
	})
	return resp, err
}

func notRunning(a app.Summary) error {
	if a.StopReason != "" {
		return stream.Errorf(stream.CodeInvalidArgument, "Application %s has stopped: %s", a.Name, a.StopReason)
	}
	return stream.Errorf(stream.CodeInvalidArgument, "Application %s is not running; its status is %s.", a.Name, a.Status)
}

func (r *Runner) handleActivity(ctx context.Context, id string) (Activity, error) {
	if a, ok := r.waitingActivity(id); ok {
		return a, nil
	}
	if a, ok := r.held.Load(id); ok {
		return a.(Activity), nil
	}
	s, err := r.session(id)
	if err != nil {
		return Activity{}, err
	}
	a := s.activity()
	for _, o := range s.app.Outputs {
		if t, _ := s.target(o); t.Stream != "" && s.outputProblem(o) == nil {
			if _, problem, _ := checkpoint.Backlog(ctx, r.cfg.KV, id, t); problem != "" {
				a.Problems = append(a.Problems, fmt.Sprintf("output %s: %s", o.ID, problem))
			}
		}
	}
	return a, nil
}

// Local describes the applications that run on this node. It calls no other node.
func (r *Runner) Local() []Activity {
	r.mu.Lock()
	sessions := slices.Collect(maps.Values(r.sessions))
	r.mu.Unlock()
	// A deleted application may still be stopping while its successor of the same name runs.
	newest := map[app.Key]Activity{}
	for _, s := range sessions {
		if a := s.activity(); a.SinceMs >= newest[a.Key].SinceMs {
			newest[a.Key] = a
		}
	}
	return slices.Collect(maps.Values(newest))
}

func (s *session) activity() Activity {
	a := s.meter.snapshot()
	unread := slices.DeleteFunc(s.program.UnreadInputs(), func(name string) bool {
		return slices.ContainsFunc(s.app.Outputs, func(o app.Output) bool { return o.Stream == name })
	})
	if len(unread) > 0 && s.app.Input.Parallelism > 1 {
		a.Problems = append(a.Problems, fmt.Sprintf("input: nothing reads %s, so the records of some shards may be ignored; "+
			"read every input stream, or lower the parallelism", strings.Join(unread, ", ")))
	}
	for _, o := range s.app.Outputs {
		if err := s.outputProblem(o); err != nil {
			a.Problems = append(a.Problems, fmt.Sprintf("output %s: %v", o.ID, err))
		}
	}
	return a
}

// publish sets or, with nil, removes the session that serves calls about an application.
func (r *Runner) publish(id string, s *session) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.sessions[id] = s; s == nil {
		delete(r.sessions, id)
	}
}

func (r *Runner) session(id string) (*session, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if s := r.sessions[id]; s != nil && s.ctx.Err() == nil {
		return s, nil
	}
	return nil, stream.Errorf(stream.CodeUnavailable, "The application is starting, stopping or moving to another node.")
}

// showWaiting reports a problem for an application that is between two sessions, until done is called.
func (r *Runner) showWaiting(id string, last Activity, problem string) (done func()) {
	last.Problems, last.Rates, last.StateBytes = []string{problem}, Rates{}, 0
	r.mu.Lock()
	defer r.mu.Unlock()
	r.waiting[id] = last
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.waiting, id)
	}
}

func (r *Runner) waitingActivity(id string) (a Activity, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	a, ok = r.waiting[id]
	return a, ok
}
