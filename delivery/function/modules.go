package function

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/imports/wasi_snapshot_preview1"

	"github.com/runnel-io/runnel/delivery/processing"
	"github.com/runnel-io/runnel/internal/aws/logsink"
)

const (
	// mostModules work at a time, each with up to so many pages of 64 KiB.
	mostModules = 4
	modulePages = 2048
)

// Modules are functions in WebAssembly: files NAME.wasm of a directory, programs for WASI
// preview 1 that read an event from standard input and write their answer to standard output.
// They can reach nothing else, neither files nor the network.
type Modules struct {
	cfg     Config
	places  chan struct{}
	running sync.WaitGroup

	mu       sync.Mutex
	runtime  wazero.Runtime // nil until a function is called
	compiled map[string]*module
	closed   bool
}

type module struct {
	wazero.CompiledModule

	changed time.Time // its file
}

var _ processing.Functions = (*Modules)(nil)

// OpenModules makes Modules of a directory that Open takes.
func OpenModules(cfg Config) *Modules {
	cfg.Timeout = cmp.Or(cfg.Timeout, processing.LongestCall)
	return &Modules{cfg: cfg, places: make(chan struct{}, mostModules), compiled: make(map[string]*module)}
}

func (m *Modules) file(f processing.Function) string { return filepath.Join(m.cfg.Dir, f.Name+".wasm") }

// Has implements processing.Functions.
func (m *Modules) Has(f processing.Function) bool {
	info, err := os.Stat(m.file(f))
	return err == nil && info.Mode().IsRegular()
}

// Invoke implements processing.Functions.
func (m *Modules) Invoke(ctx context.Context, f processing.Function, event []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, m.cfg.Timeout)
	defer cancel()
	select {
	case m.places <- struct{}{}:
		defer func() { <-m.places }()
	case <-ctx.Done():
		return nil, outOfTime(ctx, ctx.Err())
	}
	runtime, code, err := m.load(ctx, f)
	if err != nil {
		return nil, err
	}
	defer m.running.Done()
	var answer bounded
	log := &logsink.Lines{Emit: func(text string, _ int) { m.cfg.logOutput(f.Name, text) }}
	defer log.Flush()
	instance, err := runtime.InstantiateModule(ctx, code, wazero.NewModuleConfig().WithName("").WithArgs(f.Name).
		WithStdin(bytes.NewReader(event)).WithStdout(&answer).WithStderr(log).WithSysWalltime().WithSysNanotime())
	if instance != nil {
		err = errors.Join(err, instance.Close(ctx))
	}
	switch {
	case ctx.Err() != nil:
		return nil, outOfTime(ctx, ctx.Err())
	case answer.full:
		return nil, failed("the function's response is larger than %d bytes", processing.MostBytes)
	case err != nil:
		return nil, failed("the function failed: %w", err)
	}
	return answer.Bytes(), nil
}

// load compiles a function unless that is done. Who gets it calls m.running.Done later.
func (m *Modules) load(ctx context.Context, f processing.Function) (wazero.Runtime, wazero.CompiledModule, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return nil, nil, errors.New("the node is shutting down")
	}
	info, err := os.Stat(m.file(f))
	if err != nil {
		return nil, nil, missing(f)
	}
	if m.runtime == nil {
		r := wazero.NewRuntimeWithConfig(context.WithoutCancel(ctx), wazero.NewRuntimeConfig().WithCloseOnContextDone(true).WithMemoryLimitPages(modulePages))
		if _, err := wasi_snapshot_preview1.Instantiate(context.WithoutCancel(ctx), r); err != nil {
			return nil, nil, errors.Join(err, r.Close(context.WithoutCancel(ctx)))
		}
		m.runtime = r
	}
	known := m.compiled[f.Name]
	if known == nil || !known.changed.Equal(info.ModTime()) {
		code, err := os.ReadFile(m.file(f))
		if err != nil {
			return nil, nil, fmt.Errorf("read the function: %w", err)
		}
		compiled, err := m.runtime.CompileModule(ctx, code)
		if err != nil {
			return nil, nil, failed("the function is not a runnable WebAssembly module: %w", err)
		}
		known = &module{compiled, info.ModTime()}
		m.compiled[f.Name] = known // the one before may be running
	}
	m.running.Add(1)
	return m.runtime, known.CompiledModule, nil
}

// Close implements processing.Functions. Those who call have ended by then, or soon do.
func (m *Modules) Close() error {
	m.mu.Lock()
	m.closed = true
	runtime := m.runtime
	m.mu.Unlock()
	if runtime == nil {
		return nil
	}
	m.running.Wait()
	return runtime.Close(context.Background())
}

// bounded takes as much as an answer may have.
type bounded struct {
	bytes.Buffer

	full bool
}

func (b *bounded) Write(p []byte) (int, error) {
	if b.Len()+len(p) > processing.MostBytes {
		b.full = true
		return 0, io.ErrShortWrite
	}
	return b.Buffer.Write(p)
}

// OpenAll has the programs of a directory and its WebAssembly.
func OpenAll(cfg Config) (First, error) {
	programs, err := Open(cfg)
	if err != nil {
		return nil, err
	}
	return First{programs, OpenModules(programs.cfg)}, nil
}
