package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/freeport"
)

const shards = 8

// runnel is this project's program, on one node or on several.
type runnel struct {
	program  string
	nodes    int
	produces bool // through client/producer, which stores each record once

	grpc, http, admin []string // addresses
	dir               string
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

func (r *runnel) start(ctx context.Context, dir string) (*servers, error) {
	r.dir = dir
	addrs, err := freeport.Addrs(4 * r.nodes)
	if err != nil {
		return nil, err
	}
	peers := addrs[3*r.nodes:]
	r.grpc, r.http, r.admin = addrs[:r.nodes], addrs[r.nodes:2*r.nodes], addrs[2*r.nodes:3*r.nodes]
	s := &servers{tell: r.tell}
	for i := range r.nodes {
		args := []string{"dev", "--data-dir", "data"}
		if r.nodes > 1 {
			args = []string{"server", "--data-dir", "data", "--peer", peers[i], "--join", strings.Join(peers, ","), "--bootstrap-expect", strconv.Itoa(r.nodes)}
		}
		args = append(args, "--quotas", "off", "--pprof=on", "--log-level", "warn", "--grpc", r.grpc[i], "--http", r.http[i], "--admin", r.admin[i])
		p, err := launch(filepath.Join(dir, strconv.Itoa(i+1)), nil, r.program, args...)
		if err != nil {
			return nil, errors.Join(err, s.stop())
		}
		s.processes = append(s.processes, p)
	}
	if err := s.await(ctx, r.ready); err != nil {
		return nil, errors.Join(err, s.stop())
	}
	return s, nil
}

func (r *runnel) ready(ctx context.Context) error {
	for _, addr := range r.admin {
		if _, err := get(ctx, addr, "/readyz"); err != nil {
			return err
		}
	}
	if r.nodes == 1 {
		return nil
	}
	return r.spread(ctx)
}

// spread tells whether each node leads a group, as it will soon after a cluster is founded.
func (r *runnel) spread(ctx context.Context) error {
	c, err := client.New(r.grpc[0])
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	status, err := c.ClusterStatus(ctx)
	if err != nil {
		return err
	}
	leaders := map[string]bool{}
	for _, g := range status.Groups {
		if g.ID != 0 && g.Leader != "" { // 0 is the metadata's
			leaders[g.Leader] = true
		}
	}
	if len(leaders) < r.nodes {
		return fmt.Errorf("only %d of %d nodes lead a group", len(leaders), r.nodes)
	}
	return nil
}

// tell adds what was only written to the nodes' logs yet, and will be to tables, and
// what the logs hold.
func (r *runnel) tell(ctx context.Context, u *usage) error {
	for name, to := range map[string]*int64{
		"runnel_store_memtable_bytes": &u.written, "runnel_log_batch_entries_sum": &u.entries, "runnel_log_batch_bytes_sum": &u.logged,
	} {
		v, err := r.metric(ctx, name)
		if err != nil {
			return err
		}
		*to += int64(v)
	}
	return nil
}

// metric adds up the values that all nodes have under a name, whatever their labels.
func (r *runnel) metric(ctx context.Context, name string) (sum float64, err error) {
	for _, addr := range r.admin {
		page, err := get(ctx, addr, "/metrics")
		if err != nil {
			return 0, err
		}
		for line := range strings.Lines(page) {
			rest, ok := strings.CutPrefix(line, name)
			if !ok || !strings.ContainsAny(rest[:1], " {") {
				continue
			}
			v, err := strconv.ParseFloat(strings.TrimSpace(rest[strings.LastIndexByte(rest, ' '):]), 64)
			if err != nil {
				return 0, fmt.Errorf("metric %s: %w", name, err)
			}
			sum += v
		}
	}
	return sum, nil
}

func get(ctx context.Context, addr, path string) (string, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+path, nil)
	if err != nil {
		return "", err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return "", err
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s: %s", path, resp.Status)
	}
	page, err := io.ReadAll(resp.Body)
	return string(page), err
}

const runnelConnections = 2 // to each node

func (r *runnel) open(ctx context.Context, name string, l load) (topic, error) {
	if l.files {
		return r.openFiles(ctx, name, l)
	}
	if l.aws {
		return openKinesis(ctx, r.http, name)
	}
	// A put is never retried: it would be counted twice.
	c, err := client.New(r.grpc[0], client.WithConnections(runnelConnections), client.WithTimeout(time.Minute), client.WithAttemptTimeout(time.Minute))
	if err != nil {
		return nil, err
	}
	if err := c.CreateStream(ctx, name, client.StreamSpec{Shards: cmp.Or(l.partitions, shards)}); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	if _, err := c.WaitActive(ctx, name); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	s := &runnelStream{c, name}
	if l.queues() {
		return openRunnelQueue(ctx, s)
	}
	if r.produces {
		return newProducerStream(s)
	}
	return s, nil
}

// runnelStream is also the writer of all callers: clients share messages.
type runnelStream struct {
	client *client.Client
	name   string
}

func (s *runnelStream) writer(context.Context, int) (writer, error) { return s, nil }

func (s *runnelStream) put(ctx context.Context, records []record) error {
	if len(records) == 1 {
		_, err := s.client.Put(ctx, s.name, client.Record{PartitionKey: records[0].key, Data: records[0].data})
		return err
	}
	many := make([]client.Record, len(records))
	for i, r := range records {
		many[i] = client.Record{PartitionKey: r.key, Data: r.data}
	}
	_, err := s.client.PutMany(ctx, s.name, many)
	return err
}

func (s *runnelStream) flush(context.Context) error { return nil }

func (s *runnelStream) drop(ctx context.Context) error {
	return errors.Join(s.client.DeleteStream(ctx, s.name), s.client.Close())
}

func (s *runnelStream) readAll(ctx context.Context) (all tally, err error) {
	list, err := s.client.ListShards(ctx, s.name, client.ShardFilter{})
	if err != nil {
		return all, err
	}
	return readEach(ctx, len(list), func(ctx context.Context, i int) (tally, error) { return s.readShard(ctx, list[i].ID) })
}

func (s *runnelStream) readShard(ctx context.Context, shard string) (read tally, err error) {
	sub, err := s.client.Subscribe(ctx, s.name, shard, client.Horizon(), client.WithIdle())
	if err != nil {
		return read, err
	}
	defer sub.Close()
	for {
		b, err := sub.Next(ctx)
		if err != nil {
			return read, err
		}
		for r := range b.Records() {
			read.count(r.Data)
		}
		if b.MillisBehind == 0 {
			return read, nil
		}
	}
}
