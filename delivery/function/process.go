package function

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"sync"
	"syscall"
	"time"

	"github.com/runnel-io/runnel/delivery/processing"
	"github.com/runnel-io/runnel/internal/domain/runtimeapi"
	"github.com/runnel-io/runnel/internal/domain/supervise"
)

// process is a program that runs as a custom runtime of AWS Lambda: it asks its Runtime API,
// a server of its own, for one event after the other.
type process struct {
	cmd    *exec.Cmd
	api    *runtimeapi.Server
	exited chan struct{} // closed when it has; then its error
	err    error
	ending sync.Once
	expiry *time.Timer // while it is idle
	of     time.Time   // when the program was last changed
}

// start starts a program. It gets none of the node's environment but where programs are, and
// where it may write: there can be secrets.
func start(ctx context.Context, cfg *Config, program, name string) (*process, error) {
	api, err := runtimeapi.Listen()
	if err != nil {
		return nil, err
	}
	api.Start(nil)
	p := &process{api: api, of: changed(program), exited: make(chan struct{})}
	log := cfg.output(name)
	p.cmd = exec.Command(program)
	p.cmd.Dir = filepath.Dir(program)
	p.cmd.Stdout, p.cmd.Stderr = log, log
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // it may start others
	endWithNode(p.cmd.SysProcAttr)
	p.cmd.WaitDelay = time.Second
	p.cmd.Env = []string{
		"PATH=" + os.Getenv("PATH"), "HOME=" + os.TempDir(), "TMPDIR=" + os.TempDir(), "LANG=en_US.UTF-8", "TZ=:UTC",
		"AWS_LAMBDA_RUNTIME_API=" + api.Addr(), "LAMBDA_TASK_ROOT=" + p.cmd.Dir, "_HANDLER=" + name,
		"AWS_LAMBDA_FUNCTION_NAME=" + name, "AWS_LAMBDA_FUNCTION_VERSION=$LATEST", "AWS_LAMBDA_FUNCTION_MEMORY_SIZE=1024",
		"AWS_LAMBDA_LOG_GROUP_NAME=/aws/lambda/" + name, "AWS_LAMBDA_LOG_STREAM_NAME=runnel", "AWS_REGION=" + cfg.Region, "AWS_DEFAULT_REGION=" + cfg.Region,
	}
	started := make(chan error)
	supervise.Go(ctx, func() {
		defer close(p.exited)
		defer close(started)
		p.run(started)
	})
	err, sent := <-started
	if !sent { // run has panicked
		err = errors.New("internal error")
	}
	if err != nil {
		api.Close()
		return nil, fmt.Errorf("start the function: %w", err)
	}
	return p, nil
}

// run starts the program and waits for its end, in one thread: endWithNode has the kernel kill
// the program when the thread that started it ends.
func (p *process) run(started chan<- error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	err := p.cmd.Start()
	started <- err
	if err != nil {
		return
	}
	p.err = p.cmd.Wait()
	_ = syscall.Kill(-p.cmd.Process.Pid, syscall.SIGKILL) // what it has started, while its number is no other's
}

// changed is when a program was, zero if it is not there.
func changed(program string) time.Time {
	info, err := os.Stat(program)
	if err != nil {
		return time.Time{}
	}
	return info.ModTime()
}

func (p *process) runs() bool {
	select {
	case <-p.exited:
		return false
	default:
		return true
	}
}

// invoke has the process work on an event. After an error that is no FunctionError it is of no
// more use.
func (p *process) invoke(ctx context.Context, f processing.Function, event []byte) ([]byte, error) {
	deadline, _ := ctx.Deadline()
	c := &runtimeapi.Call{
		ID: rand.Text(), FunctionARN: f.ARN, Event: event,
		Deadline: func() time.Time { return deadline }, Done: make(chan runtimeapi.Response, 1),
	}
	select {
	case p.api.Calls() <- c:
	case <-p.exited:
		return nil, p.death()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	select {
	case r := <-c.Done:
		switch {
		case r.Err != nil:
			return nil, failed("cannot read the function's response: %w", r.Err)
		case r.Failed:
			return nil, failed("the function failed: %.500s", r.Body)
		}
		return r.Body, nil
	case <-p.exited:
		return nil, p.death()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (p *process) death() error {
	select {
	case reason := <-p.api.InitError():
		return fmt.Errorf("the function failed to initialize: %.500s", bytes.ToValidUTF8(reason, []byte("?")))
	default:
	}
	return fmt.Errorf("the function exited (%v); its output is in the node's log at level debug", p.err)
}

func (p *process) kill() error {
	if !p.runs() {
		return nil
	}
	return syscall.Kill(-p.cmd.Process.Pid, syscall.SIGKILL)
}

// end kills the process and those that it has started.
func (p *process) end() (err error) {
	p.ending.Do(func() {
		if killed := p.kill(); killed != nil && !errors.Is(killed, syscall.ESRCH) {
			err = fmt.Errorf("stop a function: %w", killed)
		}
		<-p.exited
		p.api.Close()
	})
	return err
}
