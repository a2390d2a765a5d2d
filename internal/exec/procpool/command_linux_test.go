package procpool

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/runnel-io/runnel/internal/exec/sandbox"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

func shell(script string, stdout io.Writer) Command {
	return Command{
		MemoryBytes: 64 << 20, ScratchBytes: 1 << 20, Stdout: stdout, Stderr: io.Discard,
		Prepare: func(*os.Root, string, map[string]string) ([]string, error) {
			return []string{"/bin/sh", "-c", script}, nil
		},
		Finish: func(_ fs.FS, exit error) error { return exit },
	}
}

func TestCommandIsConfined(t *testing.T) {
	if !sandbox.RestrictsFiles() {
		testenv.Missing(t, "Landlock", "use Linux 5.13 or later")
	}
	dir := t.TempDir()
	must(t, errors.Join(os.WriteFile(dir+"/open", []byte("open\n"), 0o600), os.WriteFile(dir+"/key", []byte("key\n"), 0o600)))
	x := newFixture(t, Config{Hidden: []string{dir + "/key"}})
	var out strings.Builder
	// Run would wait for the output of sleep if that survived the shell.
	c := shell("sleep 600 & cat "+dir+"/open "+dir+"/key; echo a >a && nice", &out)
	c.Readable = []string{dir}
	_, err := x.Run(t.Context(), c)
	if left, _ := filepath.Glob(x.cfg.Dir + "/job-*"); err != nil || out.String() != "open\n19\n" || len(left) > 0 {
		t.Errorf("got %q and %v, and %q is left", out.String(), err, left)
	}
}

func TestCommandLimits(t *testing.T) {
	x := newFixture(t, Config{})
	x.limits.threads, x.limits.outputBytes = 4, 100
	for want, script := range map[string]string{
		"--job-memory":          "dd if=/dev/zero bs=8M count=1 | sleep 600",
		"--job-disk":            "head -c 600000 /dev/zero | tee a >b; sleep 600",
		"processes and threads": "sleep 600 | sleep 600 | sleep 600 | sleep 600",
	} {
		c := shell(script, io.Discard)
		c.MemoryBytes = 4 << 20
		if _, err := x.Run(t.Context(), c); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", script, err)
		}
	}
	var out strings.Builder
	if _, err := x.Run(t.Context(), shell("seq 30000", &out)); err != nil || out.Len() > 70_000 || !strings.HasSuffix(out.String(), "The rest is dropped.\n") {
		t.Errorf("got %d bytes of output, and %v", out.Len(), err)
	}
}

type onWrite func()

func (f onWrite) Write(p []byte) (int, error) { f(); return len(p), nil }

func TestCommandStops(t *testing.T) {
	x := newFixture(t, Config{})
	ctx, cancel := context.WithCancelCause(t.Context())
	if _, err := x.Run(ctx, shell("echo; sleep 600", onWrite(func() { cancel(io.EOF) }))); err != io.EOF {
		t.Errorf("after its context has ended: %v", err)
	}
	if _, err := x.Run(t.Context(), shell("echo; sleep 600", onWrite(x.cancel))); err != ErrClosed {
		t.Errorf("after the pool has closed: %v", err)
	}
}

func TestCommandsYieldToFunctions(t *testing.T) {
	x := newFixture(t, Config{MemoryBytes: 32 << 20})
	release, ok := x.Reserve(24 << 20)
	if _, more := x.Reserve(1); !ok || more {
		t.Fatal("commands must get three quarters of the memory")
	}
	const hold = "dd if=/dev/zero bs=17M count=1 | sleep 600"
	f := x.function(provided, "bootstrap", "#!/bin/sh\n"+hold)
	f.MemoryMB = 24
	ctx, cancel := context.WithCancel(t.Context())
	invoked := make(chan error)
	go func() {
		_, err := x.Invoke(ctx, f, Request{})
		invoked <- err
	}()
	if _, err := x.Run(ctx, shell(hold, io.Discard)); err == nil || !strings.Contains(err.Error(), "functions needed its memory") {
		t.Errorf("the command ended with %v", err)
	}
	release()
	release()
	if _, ok := x.Reserve(9 << 20); ok {
		t.Error("a command has reserved the memory of a running function")
	}
	cancel()
	if err := <-invoked; !errors.Is(err, context.Canceled) {
		t.Errorf("the function ended with %v", err)
	}
	if _, ok := x.Reserve(24 << 20); !ok {
		t.Error("the memory was not released")
	}
}

func TestDiskGuard(t *testing.T) {
	null, err := syscall.Open(os.DevNull, syscall.O_WRONLY|syscall.O_CLOEXEC, 0)
	must(t, err)
	file := os.NewFile(uintptr(null), "/proc") // a file system without free space
	defer file.Close()
	var guard DiskGuard
	_, err = guard.Writer(file).Write(make([]byte, smallScratchBytes))
	must(t, err)
	if _, err := guard.Writer(file).Write([]byte{0}); err == nil || !strings.Contains(err.Error(), "nearly full") {
		t.Errorf("got %v", err)
	}
}
