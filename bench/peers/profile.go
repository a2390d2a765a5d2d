package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"runtime/pprof"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/bench/internal/harness"
)

// profile starts CPU profiles of Runnel's nodes and of this process, if -profiles is set. A node needs the
// duration in advance, so its profile covers the planned time even if the measurement is shorter or longer.
func (t *turn) profile(ctx context.Context, l load) (save func() error, err error) {
	r, isRunnel := t.system.(*runnel)
	if t.profiles == "" || !isRunnel {
		return func() error { return nil }, nil
	}
	dir := filepath.Join(t.profiles, l.name, strings.NewReplacer(",", "", " ", "-").Replace(strings.ToLower(t.name)))
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	write := func(process string, profile []byte) error {
		return os.WriteFile(filepath.Join(dir, fmt.Sprintf("%s-round%d.pprof", process, t.round)), profile, 0o644)
	}
	var own bytes.Buffer
	if err := pprof.StartCPUProfile(&own); err != nil {
		return nil, err
	}
	var nodes errgroup.Group
	for i, addr := range r.running.Admin {
		nodes.Go(func() error {
			profile, err := harness.Get(ctx, addr, fmt.Sprint("/debug/pprof/profile?seconds=", math.Ceil(l.duration(t.length).Seconds())))
			if err != nil {
				return err
			}
			return write(fmt.Sprint("node", i+1), profile)
		})
	}
	return func() error {
		pprof.StopCPUProfile()
		return errors.Join(write("client", own.Bytes()), nodes.Wait())
	}, nil
}
