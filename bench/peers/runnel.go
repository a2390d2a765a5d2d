package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"

	"github.com/runnel-io/runnel/bench/internal/harness"
)

const shards = 8

// runnel is this project's program, on one node or on several.
type runnel struct {
	program  string
	nodes    int
	produces bool // through client/producer, which stores each record once

	running *harness.Runnel
}

func (r *runnel) setup() string {
	out, err := exec.Command(r.program, "version").Output()
	if err != nil {
		return err.Error()
	}
	setup := fmt.Sprintf("%s; quotas off, %d shards", strings.TrimSpace(string(out)), shards)
	if r.produces {
		setup += "; client/producer with default settings"
	}
	return setup
}

func (r *runnel) start(ctx context.Context, dir string) (harness.Servers, error) {
	r.running = &harness.Runnel{Program: r.program, Dir: dir, Nodes: r.nodes}
	err := r.running.Start(ctx)
	return r.running.Servers, err
}

func (r *runnel) logCounts(ctx context.Context) (logCounts, error) {
	m, err := r.running.Metrics(ctx)
	return logCounts{
		entries: int64(m["runnel_log_batch_entries_sum"]), bytes: int64(m["runnel_log_batch_bytes_sum"]), unflushed: int64(m["runnel_store_memtable_bytes"]),
	}, err
}

const runnelConnections = 2 // to each node

func (r *runnel) open(ctx context.Context, name string, l load) (topic, error) {
	if l.aws {
		return openKinesis(ctx, r.running.HTTP, name)
	}
	c, err := r.running.Connect(runnelConnections)
	if err != nil {
		return nil, err
	}
	if l.files {
		return r.openFiles(ctx, c, name, l)
	}
	s := &runnelStream{harness.Stream{Client: c, Name: name}}
	if err := s.Create(ctx, cmp.Or(l.partitions, shards)); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	if l.queues() {
		return openRunnelQueue(ctx, s)
	}
	if r.produces {
		return newProducerStream(s)
	}
	return s, nil
}

type runnelStream struct{ harness.Stream }

func (s *runnelStream) readAll(ctx context.Context) (harness.Tally, error) {
	return s.ReadAll(ctx, harness.Subscribe)
}

func (s *runnelStream) drop(ctx context.Context) error {
	return errors.Join(s.Client.DeleteStream(ctx, s.Name), s.Client.Close())
}
