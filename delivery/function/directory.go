package function

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/runnel-io/runnel/delivery/processing"
	"github.com/runnel-io/runnel/internal/aws/logsink"
	"github.com/runnel-io/runnel/internal/exec/procpool"
)

// Directory has functions: NAME.wasm, a program NAME, or a directory NAME with a program
// bootstrap.
type Directory struct {
	cfg Config

	opening sync.Once
	pool    *procpool.Pool // use processes
}

// mostProcesses run of one function at a time; further calls wait.
const mostProcesses = 4

var _ processing.Functions = (*Directory)(nil)

// Config is what a Directory is made of.
type Config struct {
	Dir     string
	Region  string        // that functions are told
	Timeout time.Duration // of a call; 0 is processing.LongestCall
	Logger  *slog.Logger  // gets what functions write, at level debug
}

// logOutput logs a line that a function has printed.
func (c *Config) logOutput(name, text string) {
	c.Logger.Debug("function output", "function", name, "text", text)
}

// Open makes a Directory. Nothing is started before it is called.
func Open(cfg Config) (*Directory, error) {
	var err error
	if cfg.Dir, err = filepath.Abs(cfg.Dir); err != nil {
		return nil, err
	}
	if info, err := os.Stat(cfg.Dir); err != nil || !info.IsDir() {
		return nil, errors.Join(fmt.Errorf("%s is not a directory", cfg.Dir), err)
	}
	cfg.Timeout = cmp.Or(cfg.Timeout, processing.LongestCall)
	return &Directory{cfg: cfg}, nil
}

// find returns the program of a function, "" if there is none. Names have no dots and slashes.
func (d *Directory) find(f processing.Function) string {
	at := filepath.Join(d.cfg.Dir, f.Name)
	for _, file := range []string{filepath.Join(at, "bootstrap"), at} {
		if info, err := os.Stat(file); err == nil && info.Mode().IsRegular() && info.Mode()&0o111 != 0 {
			return file
		}
	}
	return ""
}

// Has implements processing.Functions.
func (d *Directory) Has(f processing.Function) bool { return d.find(f) != "" }

// Invoke implements processing.Functions.
func (d *Directory) Invoke(ctx context.Context, f processing.Function, event []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, d.cfg.Timeout)
	defer cancel()
	program := d.find(f)
	if program == "" {
		return nil, missing(f)
	}
	result, err := d.processes(ctx).Invoke(ctx, d.describe(f, program), procpool.Request{ID: rand.Text(), Payload: event})
	if err = cmp.Or(err, errorOf(result)); err != nil {
		return nil, outOfTime(ctx, err)
	}
	return result.Payload, nil
}

// processes creates the pool on first use, because only the context of a call names the service that
// supervises it.
func (d *Directory) processes(ctx context.Context) *procpool.Pool {
	d.opening.Do(func() {
		d.pool = procpool.NewUnconfined(ctx, logsink.Func(func(e logsink.Entry) {
			if !e.System {
				d.cfg.logOutput(nameOf(e.ARN), e.Text)
			}
		}))
	})
	return d.pool
}

// nameOf returns the name in a function's ARN, which may end with a version or an alias.
func nameOf(arn string) string {
	_, qualified, _ := strings.Cut(arn, ":function:")
	name, _, _ := strings.Cut(qualified, ":")
	return name
}

// describe returns f as the pool needs it. A program that has changed gets new processes. Of the node's
// environment, which can hold secrets, it gets only where programs are and where it may write.
func (d *Directory) describe(f processing.Function, program string) *procpool.Function {
	var changed time.Time
	if info, err := os.Stat(program); err == nil {
		changed = info.ModTime()
	}
	return &procpool.Function{
		ID: program, Revision: changed.String(), Name: f.Name, ARN: f.ARN, Program: program, Timeout: d.cfg.Timeout, Concurrency: mostProcesses,
		Environment: map[string]string{
			"PATH": os.Getenv("PATH"), "HOME": os.TempDir(), "TMPDIR": os.TempDir(), "LANG": "en_US.UTF-8", "TZ": ":UTC",
			"LAMBDA_TASK_ROOT": filepath.Dir(program), "_HANDLER": f.Name, "AWS_REGION": d.cfg.Region, "AWS_DEFAULT_REGION": d.cfg.Region,
			"AWS_LAMBDA_FUNCTION_NAME": f.Name, "AWS_LAMBDA_FUNCTION_VERSION": "$LATEST", "AWS_LAMBDA_FUNCTION_MEMORY_SIZE": "1024",
			"AWS_LAMBDA_LOG_GROUP_NAME": "/aws/lambda/" + f.Name, "AWS_LAMBDA_LOG_STREAM_NAME": "runnel",
		},
	}
}

// errorOf returns the failure of an invocation, or nil.
func errorOf(r procpool.Result) error {
	switch {
	case r.Failure == "":
		return nil
	case r.Failure == procpool.TimedOut:
		return errTimedOut
	case r.Failure == procpool.InitError:
		return fmt.Errorf("the function failed to initialize: %.500s", bytes.ToValidUTF8(r.Payload, []byte("?")))
	case r.Failure == procpool.LimitExceeded:
		return fmt.Errorf("the function was %w", r.Cause)
	case r.Failure == procpool.Crashed:
		return fmt.Errorf("the function exited (%v); its output is in the node's log at level debug", r.Cause)
	case r.Cause != nil:
		return failed("cannot read the function's response: %w", r.Cause)
	}
	return failed("the function failed: %.500s", r.Payload)
}

// Close ends all processes. Calls that are under way fail.
func (d *Directory) Close() error { return d.processes(context.Background()).Close() }
