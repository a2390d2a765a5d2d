package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"time"

	"github.com/runnel-io/runnel/bench/internal/delay"
	"github.com/runnel-io/runnel/bench/internal/harness"
	"github.com/runnel-io/runnel/client"
)

const shards = 8

// runnel is this project's program, on one node or on several.
type runnel struct {
	program string
	nodes   int
	strict  bool // the nodes verify signatures; only for loads that use the AWS protocol
	quotas  bool
	delays  *delays // nil: the nodes reach each other and their disks directly

	running *harness.Runnel
	key     client.NewKey // set if strict
}

func (r *runnel) setup(v variant) string {
	out, err := exec.Command(r.program, "version").Output()
	if err != nil {
		return err.Error()
	}
	setup := strings.TrimSpace(string(out))
	if r.quotas {
		setup += "; quotas on"
	} else {
		setup += fmt.Sprintf("; quotas off, %d shards unless the load names a number", shards)
	}
	if r.delays != nil {
		setup += fmt.Sprintf("; proxies add %v in each direction between nodes, and a seccomp filter adds %v to each sync", r.delays.network, r.delays.sync)
	}
	if r.strict {
		setup += "; --auth strict, and each node rejected a wrong secret key"
	}
	if v.polls {
		setup += "; read by polling instead of subscribing"
	}
	if v.produces {
		setup += "; client/producer with default settings"
	}
	if v.compresses {
		setup += "; WithCompressedPuts"
	}
	return setup
}

func (r *runnel) start(ctx context.Context, dir string) (harness.Servers, error) {
	r.running = &harness.Runnel{Program: r.program, Dir: dir, Nodes: r.nodes, Quotas: r.quotas}
	if r.delays != nil {
		r.running.Network, r.running.Disk = &delay.Network{Delay: r.delays.network}, &delay.Disk{Delay: r.delays.sync}
	}
	if r.strict {
		r.running.Flags = []string{"--auth", "strict"}
	}
	err := r.running.Start(ctx)
	if err == nil && r.strict {
		err = r.createKey(ctx)
	}
	return r.running.Servers, err
}

const kinesisPolicy = `{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "kinesis:*", "Resource": "*"}]}`

// createKey creates the load's access key, and waits until every node verifies signatures with it.
func (r *runnel) createKey(ctx context.Context) error {
	c, err := r.running.Connect(1)
	if err != nil {
		return err
	}
	r.key, err = c.CreateKey(ctx, client.KeySpec{User: "peers", Policies: []string{kinesisPolicy}})
	if err = errors.Join(err, c.Close()); err != nil {
		return fmt.Errorf("create an access key: %w", err)
	}
	for _, e := range r.endpoints() {
		if err := r.running.Await(ctx, 10*time.Second, e.checkVerifies); err != nil {
			return err
		}
	}
	return nil
}

func (r *runnel) endpoints() (all []endpoint) {
	for _, addr := range r.running.HTTP {
		all = append(all, endpoint{addr, r.key.ID, r.key.Secret})
	}
	return all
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
		return openKinesis(ctx, r.endpoints(), name, l.partitionsOr(shards))
	}
	options := []client.Option{client.WithConnections(runnelConnections)}
	if l.compresses {
		options = append(options, client.WithCompressedPuts())
	}
	c, err := harness.Connect(r.running.GRPC[0], options...)
	if err != nil {
		return nil, err
	}
	if l.files {
		return r.openFiles(ctx, c, name, l)
	}
	s := &runnelStream{Stream: harness.Stream{Client: c, Name: name}, nodes: r.running, mode: harness.Subscribe}
	if l.polls {
		s.mode = harness.Poll
	}
	if err := s.Create(ctx, l.partitionsOr(shards)); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	if l.queues() {
		return openRunnelQueue(ctx, s)
	}
	if l.produces {
		return newProducerStream(s, l)
	}
	return s, nil
}

type runnelStream struct {
	harness.Stream
	nodes *harness.Runnel
	mode  harness.ReadMode
}

func (s *runnelStream) readAll(ctx context.Context) (harness.Tally, error) {
	return s.ReadAll(ctx, s.mode)
}

func (s *runnelStream) drop(ctx context.Context) error {
	if s.Client.DeleteAndPurgeStream(ctx, s.Name) == nil { // a released baseline lacks the call
		return s.Client.Close()
	}
	return errors.Join(s.Client.DeleteStream(ctx, s.Name), s.Client.Close())
}

func (s *runnelStream) subscribe(ctx context.Context) (harness.Subscriber, error) {
	c, err := s.nodes.Connect(1)
	if err != nil {
		return nil, err
	}
	f, err := c.Follow(ctx, s.Name, client.Horizon())
	if err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return runnelSubscriber{c, f}, nil
}

type runnelSubscriber struct {
	client   *client.Client
	follower *client.Follower
}

func (s runnelSubscriber) Next(ctx context.Context, take func([]byte)) error {
	b, err := s.follower.Borrow(ctx)
	if err != nil {
		return err
	}
	for r := range b.All() {
		take(r.Data)
	}
	return nil
}

func (s runnelSubscriber) Close() error {
	s.follower.Close()
	return s.client.Close()
}
