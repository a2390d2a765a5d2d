package function

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/runnel-io/runnel/delivery/processing"
	"github.com/runnel-io/runnel/internal/domain/supervise"
)

const (
	// mostProcesses run of one function at a time; who calls it more often waits.
	mostProcesses = 4
	// idleTime is how long a process waits for the next call before it is ended.
	idleTime = 5 * time.Minute
)

// pool has the processes of one function.
type pool struct {
	cfg     *Config
	program string
	name    string
	places  chan struct{}

	mu     sync.Mutex
	all    []*process // that run
	idle   []*process
	closed bool
}

// invoke has one process work on an event. One that fails to answer is ended.
func (p *pool) invoke(ctx context.Context, f processing.Function, event []byte) ([]byte, error) {
	select {
	case p.places <- struct{}{}:
		defer func() { <-p.places }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	worker, err := p.take(ctx)
	if err != nil {
		return nil, err
	}
	answer, err := worker.invoke(ctx, f, event)
	if known := new(processing.FunctionError); err != nil && !errors.As(err, &known) {
		return nil, errors.Join(err, p.end(worker))
	}
	p.giveBack(ctx, worker)
	return answer, err
}

// take returns a process that waits for a call, or a new one.
func (p *pool) take(ctx context.Context) (*process, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return nil, errors.New("the node is shutting down")
	}
	now := changed(p.program)
	for len(p.idle) > 0 {
		last := p.idle[len(p.idle)-1]
		p.idle = p.idle[:len(p.idle)-1]
		last.expiry.Stop()
		if last.runs() && last.of.Equal(now) {
			return last, nil
		}
		p.all = slices.DeleteFunc(p.all, func(q *process) bool { return q == last })
		if err := last.end(); err != nil {
			return nil, err
		}
	}
	started, err := start(ctx, p.cfg, p.program, p.name)
	if err != nil {
		return nil, err
	}
	p.all = append(p.all, started)
	return started, nil
}

func (p *pool) giveBack(ctx context.Context, worker *process) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.idle = append(p.idle, worker)
	worker.expiry = time.AfterFunc(idleTime, supervise.Func(ctx, func() { p.expire(worker) }))
}

// expire ends a process that nobody needs.
func (p *pool) expire(worker *process) {
	p.mu.Lock()
	i := slices.Index(p.idle, worker)
	if i >= 0 {
		p.idle = slices.Delete(p.idle, i, i+1)
	}
	p.mu.Unlock()
	if i < 0 { // it was taken just now
		return
	}
	if err := p.end(worker); err != nil {
		p.cfg.Logger.Warn("cannot stop an idle function", "function", p.name, "error", err)
	}
}

func (p *pool) end(worker *process) error {
	p.mu.Lock()
	p.all = slices.DeleteFunc(p.all, func(q *process) bool { return q == worker })
	p.mu.Unlock()
	return worker.end()
}

func (p *pool) close() error {
	p.mu.Lock()
	p.closed = true
	all := p.all
	p.all = nil
	for _, worker := range p.idle {
		worker.expiry.Stop()
	}
	p.idle = nil
	p.mu.Unlock()
	var errs []error
	for _, worker := range all {
		errs = append(errs, worker.end())
	}
	return errors.Join(errs...)
}
