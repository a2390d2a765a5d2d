package procpool

import (
	"context"
	"fmt"
	"math"
	"os/exec"
	"path/filepath"

	"github.com/runnel-io/runnel/internal/aws/logsink"
	"github.com/runnel-io/runnel/internal/exec/sandbox"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lib/wake"
)

// NewUnconfined returns a pool whose processes have all rights of the node's user. It runs each
// Function.Program in the program's directory, and never suspends it. The only limits are
// Function.Concurrency, Function.Timeout and the context of Invoke, whose deadline the program is told.
// The service that ctx belongs to receives the panics of background work.
func NewUnconfined(ctx context.Context, output logsink.Sink) *Pool {
	pool := &Pool{
		cfg: Config{Output: output}, resumed: wake.New(),
		limits:    limits{initTime: math.MaxInt64, stopAfter: idleTimeout, outputBytes: math.MaxInt},
		admission: admission{limit: load{math.MaxInt / 4, math.MaxInt64}, queues: make(map[string]*queue)},
	}
	pool.closing, pool.cancel = context.WithCancel(context.WithoutCancel(supervise.Detach(ctx)))
	return pool
}

func (pool *Pool) startProgram(f *Function) (*process, error) {
	p := &process{function: f}
	p.alive, p.stop = context.WithCancelCause(context.Background())
	sink, err := pool.connect(p)
	if err == nil {
		defer sink.Close()
		cmd := &exec.Cmd{Path: f.Program, Dir: filepath.Dir(f.Program), Stdout: sink, Stderr: sink}
		env := []string{"AWS_LAMBDA_RUNTIME_API=" + p.api.Addr()}
		for name, value := range f.Environment {
			env = append(env, name+"="+value)
		}
		p.child, err = sandbox.Start(cmd, sandbox.Policy{Kind: sandbox.Function, Name: f.Name, Unconfined: true, Env: env})
	}
	if err != nil {
		p.close()
		return nil, fmt.Errorf("start the function: %w", err)
	}
	p.api.Start(nil) // the program may hand the address to a process outside its group, such as a container
	pool.adopt(p)
	return p, nil
}
