package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"runtime/pprof"
	"sync"
	"time"

	"github.com/runnel-io/runnel/bench/onenode/internal/host"
)

const profileSeconds = 5

// profile takes profiles of the nodes, if they are wanted: of the CPU over the
// first seconds, and then of the heap; of the load itself only of the CPU. The load must
// last longer than that; what it returns ends it and keeps the nodes' metrics. Profiles
// are for people: figures stand without them.
func (b *bench) profile(ctx context.Context, n *node, name string) (stop func()) {
	if b.profiles == "" {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	var taking sync.WaitGroup
	taking.Go(func() { b.profileLoad(ctx, name) })
	files := map[*node]string{n: name}
	for i, o := range n.others {
		files[o] = fmt.Sprintf("%s-%d", name, i+2)
	}
	for one, file := range files {
		taking.Go(func() { b.profileNode(ctx, one, file) })
	}
	return func() {
		for one, file := range files {
			if err := one.fetch(ctx, "/metrics", filepath.Join(b.profiles, file+".metrics")); err != nil && ctx.Err() == nil {
				b.sayf("  cannot save metrics: %v", err)
			}
		}
		cancel()
		taking.Wait()
	}
}

func (b *bench) profileNode(ctx context.Context, n *node, name string) {
	for _, p := range []struct{ kind, query string }{
		{"cpu", fmt.Sprintf("profile?seconds=%d", profileSeconds)}, {"heap", "heap"}, {"goroutine", "goroutine"}, {"allocs", "allocs"},
	} {
		file := filepath.Join(b.profiles, name+"."+p.kind+".pprof")
		if err := n.fetch(ctx, "/debug/pprof/"+p.query, file); err != nil && ctx.Err() == nil {
			b.sayf("  cannot save the %s profile: %v", p.kind, err)
		}
	}
}

func (b *bench) profileLoad(ctx context.Context, name string) {
	f, err := os.Create(filepath.Join(b.profiles, name+"-load.cpu.pprof"))
	if err != nil {
		b.sayf("  cannot profile the load generator: %v", err)
		return
	}
	defer func() { _ = f.Close() }()
	if err := pprof.StartCPUProfile(f); err != nil {
		b.sayf("  cannot profile the load generator: %v", err)
		return
	}
	_ = host.Pause(ctx, profileSeconds*time.Second)
	pprof.StopCPUProfile()
}

// fetch copies what the admin address serves to a file.
func (n *node) fetch(ctx context.Context, path, file string) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, n.admin+path, nil)
	if err != nil {
		return err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", path, resp.Status)
	}
	f, err := os.Create(file)
	if err != nil {
		return err
	}
	_, err = f.ReadFrom(resp.Body)
	return errors.Join(err, f.Close())
}
