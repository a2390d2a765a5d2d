package function

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/runnel-io/runnel/delivery/processing"
	"github.com/runnel-io/runnel/internal/domain/logsink"
)

// Directory has functions: NAME.wasm, a program NAME, or a directory NAME with a program
// bootstrap.
type Directory struct {
	cfg Config

	mu     sync.Mutex
	pools  map[string]*pool // by program
	closed bool
}

var _ processing.Functions = (*Directory)(nil)

// Config is what a Directory is made of.
type Config struct {
	Dir     string
	Region  string        // that functions are told
	Timeout time.Duration // of a call; 0 is processing.LongestCall
	Logger  *slog.Logger  // gets what functions write, at level debug
}

// output returns a writer that logs what a function prints, line by line.
func (c *Config) output(name string) *logsink.Lines {
	return &logsink.Lines{Emit: func(text string, _ int) { c.Logger.Debug("function output", "function", name, "text", text) }}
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
	if cfg.Timeout == 0 {
		cfg.Timeout = processing.LongestCall
	}
	return &Directory{cfg: cfg, pools: make(map[string]*pool)}, nil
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
	p, err := d.pool(program, f.Name)
	if err != nil {
		return nil, err
	}
	answer, err := p.invoke(ctx, f, event)
	if err != nil {
		return nil, outOfTime(ctx, err)
	}
	return answer, nil
}

func (d *Directory) pool(program, name string) (*pool, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closed {
		return nil, errors.New("the node is shutting down")
	}
	if d.pools[program] == nil {
		d.pools[program] = &pool{cfg: &d.cfg, program: program, name: name, places: make(chan struct{}, mostProcesses)}
	}
	return d.pools[program], nil
}

// Close ends all processes. Calls that are under way fail.
func (d *Directory) Close() error {
	d.mu.Lock()
	d.closed = true
	pools := d.pools
	d.mu.Unlock()
	var errs []error
	for _, p := range pools {
		errs = append(errs, p.close())
	}
	return errors.Join(errs...)
}
