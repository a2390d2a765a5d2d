package harness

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

	"github.com/runnel-io/runnel/bench/internal/delay"
	"github.com/runnel-io/runnel/internal/lib/retry"
)

const (
	readyTimeout = 2 * time.Minute
	probeTimeout = 3 * time.Second // a server that is not ready may never answer
	stopTimeout  = 30 * time.Second
	probeEvery   = 100 * time.Millisecond
)

// Command is a program and the way to run it.
type Command struct {
	Program string // a path, or a name to look up in PATH
	Args    []string
	Dir     string            // the working directory, which is created
	Files   map[string]string // written into Dir first, by name
	Disk    *delay.Disk       // if set, it delays the syncs of a server
}

func (c Command) prepare(ctx context.Context) (cmd *exec.Cmd, err error) {
	if err := os.MkdirAll(c.Dir, 0o700); err != nil {
		return nil, err
	}
	for name, text := range c.Files {
		if err := os.WriteFile(filepath.Join(c.Dir, name), []byte(text), 0o600); err != nil {
			return nil, err
		}
	}
	if filepath.Base(c.Program) != c.Program { // a relative path would be resolved from Dir
		if c.Program, err = filepath.Abs(c.Program); err != nil {
			return nil, err
		}
	}
	cmd = exec.CommandContext(ctx, c.Program, c.Args...)
	cmd.Dir = c.Dir
	return cmd, nil
}

// Run runs the command to its end and returns its output.
func (c Command) Run(ctx context.Context) (string, error) {
	cmd, err := c.prepare(ctx)
	if err != nil {
		return "", err
	}
	output, err := cmd.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s", c.Program, err, output)
	}
	return string(output), nil
}

type process struct {
	cmd    *exec.Cmd
	log    tailLog
	exited chan struct{}
}

func launch(c Command) (*process, error) {
	cmd, err := c.prepare(context.Background())
	if err != nil {
		return nil, err
	}
	p := &process{cmd: cmd, exited: make(chan struct{})}
	cmd.Stdout, cmd.Stderr = &p.log, &p.log
	if c.Disk != nil {
		err = c.Disk.Start(cmd)
	} else {
		err = cmd.Start()
	}
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", c.Program, err)
	}
	go func() {
		_ = cmd.Wait() // The outcome is in cmd.ProcessState.
		close(p.exited)
	}()
	return p, nil
}

// exitError describes a process that has exited.
func (p *process) exitError() error {
	return fmt.Errorf("%s exited: %s\n%s", p.cmd.Path, p.cmd.ProcessState, &p.log)
}

// Servers are the running processes of one system.
type Servers []*process

// Start launches the commands and waits until ready returns nil. After an error, none of them is running.
func Start(ctx context.Context, ready func(context.Context) error, commands ...Command) (Servers, error) {
	var s Servers
	for _, c := range commands {
		p, err := launch(c)
		if err != nil {
			s.Kill()
			return nil, err
		}
		s = append(s, p)
	}
	if err := s.Await(ctx, readyTimeout, ready); err != nil {
		s.Kill()
		return nil, err
	}
	return s, nil
}

// Await calls probe until it returns nil. It fails when a server exits or the timeout has passed.
func (s Servers) Await(ctx context.Context, timeout time.Duration, probe func(context.Context) error) error {
	begun := time.Now()
	for {
		attempt, cancel := context.WithTimeout(ctx, probeTimeout)
		err := probe(attempt)
		cancel()
		if err == nil {
			return nil
		}
		for _, p := range s {
			select {
			case <-p.exited:
				return p.exitError()
			default:
			}
		}
		if !retry.Sleep(ctx, probeEvery) || time.Since(begun) > timeout {
			return fmt.Errorf("not ready after %v: %w\n%s", time.Since(begun).Round(time.Second), err, &s[0].log)
		}
	}
}

// Stop ends the servers one after another, as an operator would, so that their data can be used again.
// It returns an error unless each exits with code 0.
func (s Servers) Stop() error {
	defer s.Kill()
	for _, p := range s {
		if err := p.cmd.Process.Signal(syscall.SIGTERM); err != nil && !errors.Is(err, os.ErrProcessDone) {
			return err
		}
		select {
		case <-p.exited:
		case <-time.After(stopTimeout):
			return fmt.Errorf("%s did not stop within %v\n%s", p.cmd.Path, stopTimeout, &p.log)
		}
		if !p.cmd.ProcessState.Success() {
			return p.exitError()
		}
	}
	return nil
}

// Signal sends a signal to every server.
func (s Servers) Signal(signal os.Signal) (err error) {
	for _, p := range s {
		err = errors.Join(err, p.cmd.Process.Signal(signal))
	}
	return err
}

// Kill ends the servers that are still running. It is faster than Stop, because the members of a
// cluster try to hand their work over before they stop.
func (s Servers) Kill() {
	for _, p := range s {
		_ = p.cmd.Process.Kill() // It fails only if the process has exited.
		<-p.exited
	}
}

// tailLog keeps the end of a process's output, for error messages.
type tailLog struct {
	mu   sync.Mutex
	text []byte
}

const tailBytes = 8 << 10

func (t *tailLog) Write(b []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.text = append(t.text, b...)
	if extra := len(t.text) - tailBytes; extra > 0 {
		t.text = append(t.text[:0], t.text[extra:]...)
	}
	return len(b), nil
}

func (t *tailLog) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return string(t.text)
}
