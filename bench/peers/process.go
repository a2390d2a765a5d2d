package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"time"
)

// process is a server that we started.
type process struct {
	cmd    *exec.Cmd
	log    *tail
	exited chan struct{}
	err    error // after exited
}

const (
	readyPatience = 90 * time.Second
	askPatience   = 3 * time.Second
	readyEvery    = 100 * time.Millisecond
	stopPatience  = time.Second // Kafka's brokers wait in vain for their controllers, which stop with them
)

// launch starts a program with its working directory in dir, which is made.
func launch(dir string, env []string, program string, args ...string) (*process, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	if filepath.Base(program) != program { // else it is looked up
		path, err := filepath.Abs(program)
		if err != nil {
			return nil, err
		}
		program = path
	}
	p := &process{cmd: exec.Command(program, args...), log: &tail{}, exited: make(chan struct{})}
	p.cmd.Dir, p.cmd.Env = dir, append(os.Environ(), env...)
	p.cmd.Stdout, p.cmd.Stderr = p.log, p.log
	if err := p.cmd.Start(); err != nil {
		return nil, fmt.Errorf("start %s: %w", program, err)
	}
	go func() {
		p.err = p.cmd.Wait()
		close(p.exited)
	}()
	return p, nil
}

func (p *process) pid() int { return p.cmd.Process.Pid }

// stop ends the process, at once if it does not end by itself. Its data is not needed any more.
func (p *process) stop() error {
	if err := p.cmd.Process.Signal(syscall.SIGTERM); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	select {
	case <-p.exited:
		return nil
	case <-time.After(stopPatience):
	}
	err := p.cmd.Process.Kill()
	<-p.exited
	return err
}

// servers are the processes of one system.
type servers struct {
	processes []*process
	tell      func(context.Context, *usage) error // adds what the kernel does not know; may be nil
}

func (s *servers) stop() error {
	errs := make([]error, len(s.processes))
	var all sync.WaitGroup
	for i, p := range s.processes {
		all.Go(func() { errs[i] = p.stop() })
	}
	all.Wait()
	return errors.Join(errs...)
}

// await asks until there is no error, while all servers run.
func (s *servers) await(ctx context.Context, ask func(context.Context) error) error {
	begun := time.Now()
	ctx, cancel := context.WithTimeout(ctx, readyPatience)
	defer cancel()
	for {
		err := once(ctx, ask)
		if err == nil {
			return nil
		}
		for _, p := range s.processes {
			select {
			case <-p.exited:
				return fmt.Errorf("%s exited: %w\n%s", p.cmd.Path, p.err, p.log)
			default:
			}
		}
		if pause(ctx, readyEvery) != nil {
			return fmt.Errorf("not ready after %v: %w\n%s", time.Since(begun).Round(time.Second), err, s.processes[0].log)
		}
	}
}

// once gives up soon: a server that is not ready may never answer.
func once(ctx context.Context, ask func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, askPatience)
	defer cancel()
	return ask(ctx)
}

func pause(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// tail keeps the end of what a process said, for when it fails.
type tail struct {
	mu   sync.Mutex
	text []byte
}

const tailBytes = 8 << 10

func (t *tail) Write(b []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.text = append(t.text, b...)
	if extra := len(t.text) - tailBytes; extra > 0 {
		t.text = append(t.text[:0], t.text[extra:]...)
	}
	return len(b), nil
}

func (t *tail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return string(t.text)
}
