package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime/pprof"
	"sync"
	"time"

	"github.com/runnel-io/runnel/bench/internal/harness"
	"github.com/runnel-io/runnel/internal/lib/retry"
)

const profileSeconds = 5

// profile saves profiles of the nodes if -profiles is set: of the CPU over the first seconds, and then of
// the heap. It also profiles the CPU of the load generator. The load must last longer than that. The
// returned function saves the nodes' metrics. Errors are only logged, because no figure needs a profile.
func (b *bench) profile(ctx context.Context, c *cluster, name string) (stop func()) {
	if b.profiles == "" {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	save := func(file string, data []byte, err error) {
		if err == nil {
			err = os.WriteFile(filepath.Join(b.profiles, file), data, 0o644)
		}
		if err != nil && ctx.Err() == nil {
			harness.Logf("  cannot save %s: %v", file, err)
		}
	}
	fetch := func(node int, path, suffix string) {
		data, err := harness.Get(ctx, c.Admin[node], path)
		save(fmt.Sprintf("%s-%d.%s", name, node+1, suffix), data, err)
	}
	var taking sync.WaitGroup
	taking.Go(func() {
		data, err := profileSelf(ctx)
		save(name+"-load.cpu.pprof", data, err)
	})
	for node := range c.Nodes {
		taking.Go(func() {
			fetch(node, fmt.Sprint("/debug/pprof/profile?seconds=", profileSeconds), "cpu.pprof")
			for _, kind := range []string{"heap", "goroutine", "allocs"} {
				fetch(node, "/debug/pprof/"+kind, kind+".pprof")
			}
		})
	}
	return func() {
		for node := range c.Nodes {
			fetch(node, "/metrics", "metrics")
		}
		cancel()
		taking.Wait()
	}
}

func profileSelf(ctx context.Context) ([]byte, error) {
	var profile bytes.Buffer
	if err := pprof.StartCPUProfile(&profile); err != nil {
		return nil, err
	}
	retry.Sleep(ctx, profileSeconds*time.Second)
	pprof.StopCPUProfile()
	return profile.Bytes(), nil
}
