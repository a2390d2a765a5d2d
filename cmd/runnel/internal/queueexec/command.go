// Package queueexec runs a command for each record of a queue.
package queueexec

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/runnel-io/runnel/client/queue"
)

// Command is a program with its arguments. It is safe for concurrent use.
type Command struct {
	args           []string
	stdout, stderr io.Writer
}

// New fails if the program does not exist, so that a typo does not turn every record into a dead letter.
func New(args []string, stdout, stderr io.Writer) (*Command, error) {
	if _, err := exec.LookPath(args[0]); err != nil {
		return nil, err
	}
	var mu sync.Mutex
	shared := func(w io.Writer) io.Writer {
		if _, ok := w.(*os.File); ok { // the command inherits it, so its output is written when it exits
			return w
		}
		return lockedWriter{&mu, w}
	}
	return &Command{args, shared(stdout), shared(stderr)}, nil
}

// Handle is a queue.Handler. When ctx ends, it kills the command and its children.
func (c *Command) Handle(ctx context.Context, r queue.Record) error {
	cmd := exec.CommandContext(ctx, c.args[0], c.args[1:]...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = bytes.NewReader(r.Data), c.stdout, c.stderr
	cmd.Env = append(os.Environ(),
		"RECORD_PARTITION_KEY="+strings.ReplaceAll(r.PartitionKey, "\x00", "\uFFFD"), // a variable cannot hold NUL
		"RECORD_SEQUENCE="+r.Sequence.String(),
		"RECORD_RECEIVE_COUNT="+strconv.Itoa(r.Receives))
	// In its own process group, the command does not get the terminal's Ctrl-C and can finish its record.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = 10 * time.Second // a background process may keep the output open
	err := cmd.Run()
	if errors.Is(err, exec.ErrWaitDelay) {
		return nil
	}
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return errors.New("the command was killed after --timeout")
	}
	return err
}

// Report prints an error without interfering with the commands' output.
func (c *Command) Report(err error) { fmt.Fprintln(c.stderr, err) }

type lockedWriter struct {
	mu *sync.Mutex
	w  io.Writer
}

func (l lockedWriter) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.w.Write(p)
}
