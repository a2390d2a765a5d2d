package processes

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

// Process is one run of a program in the background. It is safe for concurrent use.
type Process struct {
	t              testing.TB
	cmd            *exec.Cmd
	stdout, stderr string // file names
	exited         chan struct{}
	killed         atomic.Bool // by the test
}

// Spawn starts a server other than a node, such as a competitor in a benchmark. It runs until the
// test ends.
func (p Program) Spawn(t testing.TB, args ...string) *Process {
	t.Helper()
	process := p.spawn(t, t.TempDir(), args)
	t.Cleanup(process.cleanUp)
	return process
}

func (p Program) spawn(t testing.TB, home string, args []string) *Process {
	t.Helper()
	// The output goes to files, so that a process never blocks on a pipe.
	create := func() *os.File {
		f, err := os.CreateTemp(home, "output")
		if err != nil {
			t.Fatal(err)
		}
		return f
	}
	stdout, stderr := create(), create()
	defer stdout.Close()
	defer stderr.Close()
	cmd := p.command(context.Background(), home, args)
	cmd.Stdout, cmd.Stderr = stdout, stderr
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	process := &Process{t: t, cmd: cmd, stdout: stdout.Name(), stderr: stderr.Name(), exited: make(chan struct{})}
	go func() {
		_ = cmd.Wait() // The outcome is in cmd.ProcessState.
		close(process.exited)
	}()
	return process
}

// cleanUp omits the output of a process that the test has killed, because a test may kill hundreds.
func (p *Process) cleanUp() {
	killed := p.killed.Load()
	p.Kill()
	p.checkPanics()
	if p.t.Failed() && !killed {
		p.t.Logf("the output of %s ends with:\n%s", p.cmd, p.LogTail())
	}
}

// checkPanics fails the test if a node has survived a panic, which clients' retries would hide.
func (p *Process) checkPanics() {
	if _, details, found := strings.Cut(p.Log(), "a service panicked"); found {
		p.t.Errorf("a service of %s panicked: %.4000s", p.cmd, details)
	}
}

// PID returns the process ID.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// Exited returns a channel that is closed when the process has exited.
func (p *Process) Exited() <-chan struct{} { return p.exited }

// Running reports whether the process has not exited. A frozen process counts as running.
func (p *Process) Running() bool {
	select {
	case <-p.exited:
		return false
	default:
		return true
	}
}

// Wait waits until the process exits, and returns its exit code, or -1 if a signal ended it.
func (p *Process) Wait() int {
	p.t.Helper()
	select {
	case <-p.exited:
	case <-time.After(timeout):
		p.t.Fatalf("%s is still running after %v", p.cmd, timeout)
	}
	return p.cmd.ProcessState.ExitCode()
}

// Kill sends SIGKILL, unless the process has exited, and waits until it is gone.
func (p *Process) Kill() {
	if p.cmd.Process.Kill() == nil { // It fails only if the process has exited.
		p.killed.Store(true)
	}
	<-p.exited
}

// Stop sends SIGTERM, as an operator would, and fails the test unless the process exits with code 0.
// A node exits with another code if its shutdown takes more than ten seconds.
func (p *Process) Stop() {
	p.t.Helper()
	p.Signal(syscall.SIGTERM)
	if code := p.Wait(); code != 0 {
		p.t.Fatalf("%s stopped with exit code %d\n%s", p.cmd, code, p.LogTail())
	}
}

// Freeze suspends the process. Its sockets stay open, but it answers nothing until Thaw.
func (p *Process) Freeze() {
	p.t.Helper()
	p.Signal(syscall.SIGSTOP)
}

// Thaw resumes a frozen process.
func (p *Process) Thaw() {
	p.t.Helper()
	p.Signal(syscall.SIGCONT)
}

// Signal sends a signal, and fails the test if the process has exited.
func (p *Process) Signal(s os.Signal) {
	p.t.Helper()
	if err := p.cmd.Process.Signal(s); err != nil {
		p.t.Fatalf("send %q to %s: %v\n%s", s, p.cmd, err, p.LogTail())
	}
}

// Log returns the standard output of the process so far, followed by its standard error.
func (p *Process) Log() string { return p.read(p.stdout) + p.read(p.stderr) }

// LogTail returns the last lines of Log.
func (p *Process) LogTail() string {
	lines := strings.SplitAfter(p.Log(), "\n")
	return strings.Join(lines[max(0, len(lines)-60):], "")
}

func (p *Process) read(name string) string {
	text, err := os.ReadFile(name)
	if err != nil {
		p.t.Errorf("read the output of %s: %v", filepath.Base(p.cmd.Path), err)
	}
	return string(text)
}
