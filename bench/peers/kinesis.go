package main

import (
	"context"
	"errors"
	"net"
	"path/filepath"
	"time"

	"github.com/runnel-io/runnel/bench/internal/harness"
	loads "github.com/runnel-io/runnel/bench/load"
	"github.com/runnel-io/runnel/bench/overaws"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/freeport"
	"github.com/runnel-io/runnel/stream"
)

// kinesalite is an emulator of Kinesis that runs on Node.js.
type kinesalite struct {
	script string
	addr   string
}

func (k *kinesalite) setup() string { return "kinesalite 3.3.3, in memory" }

func (k *kinesalite) start(ctx context.Context, dir string) (harness.Servers, error) {
	script, err := filepath.Abs(k.script)
	if err != nil {
		return nil, err
	}
	if k.addr, err = freeport.Addr(); err != nil {
		return nil, err
	}
	_, port, _ := net.SplitHostPort(k.addr)
	args := []string{script, "--port", port, "--createStreamMs", "0", "--deleteStreamMs", "0", "--shardLimit", "100"}
	return harness.Start(ctx, k.ready, harness.Command{Program: "node", Args: args, Dir: dir})
}

func (k *kinesalite) ready(ctx context.Context) error {
	return withService(k.addr, func(c *overaws.Service) error {
		if _, err := c.Shards(ctx, "none"); stream.CodeOf(err) != stream.CodeNotFound {
			return err
		}
		return nil
	})
}

func (k *kinesalite) open(ctx context.Context, name string, _ load) (topic, error) {
	return openKinesis(ctx, []string{k.addr}, name)
}

// service is the client of runnel bench: an SDK takes more of the cores to read an answer than
// Runnel to write it, and would be what is measured.
func service(addr string) (*overaws.Service, error) {
	return overaws.New(overaws.Config{Endpoint: "http://" + addr, Encoding: "json"})
}

// withService has connections of its own for do: Node.js closes those that rest.
func withService(addr string, do func(*overaws.Service) error) error {
	c, err := service(addr)
	if err != nil {
		return err
	}
	return errors.Join(do(c), c.Close())
}

// kinesisStream is a stream that is used through the AWS protocol.
type kinesisStream struct {
	addrs []string // one for each node
	name  string
}

func openKinesis(ctx context.Context, addrs []string, name string) (topic, error) {
	ctx, cancel := context.WithTimeout(ctx, 90*time.Second)
	defer cancel()
	return &kinesisStream{addrs, name}, withService(addrs[0], func(c *overaws.Service) error { return c.Create(ctx, name, shards) })
}

func (s *kinesisStream) Writer(_ context.Context, caller int) (harness.Writer, error) {
	c, err := service(s.addrs[caller%len(s.addrs)])
	return kinesisWriter{c, s.name}, err
}

type kinesisWriter struct {
	service *overaws.Service
	name    string
}

func (w kinesisWriter) Put(ctx context.Context, records []client.Record) error {
	results, err := w.service.Putter(w.name).Put(ctx, loads.NewBatch(records))
	for _, r := range results {
		if r.Err != nil {
			return r.Err
		}
	}
	return err
}

func (w kinesisWriter) Flush(context.Context) error { return w.service.Close() }

func (s *kinesisStream) drop(ctx context.Context) error {
	return withService(s.addrs[0], func(c *overaws.Service) error { return c.Delete(ctx, s.name) })
}

func (s *kinesisStream) readAll(ctx context.Context) (all harness.Tally, err error) {
	var ids []string
	err = withService(s.addrs[0], func(c *overaws.Service) (err error) {
		ids, err = c.Shards(ctx, s.name)
		return err
	})
	if err != nil {
		return all, err
	}
	return harness.Concurrently(ctx, len(ids), func(ctx context.Context, i int) (read harness.Tally, err error) {
		err = withService(s.addrs[i%len(s.addrs)], func(c *overaws.Service) error { return s.readShard(ctx, c, ids[i], &read) })
		return read, err
	})
}

var errAllRead = errors.New("all is read")

func (s *kinesisStream) readShard(ctx context.Context, c *overaws.Service, shard string, read *harness.Tally) error {
	err := c.Poller(s.name, 0).Read(ctx, shard, loads.From{}, func(page *loads.Chunk) error {
		before := read.Records
		for r := range page.Records {
			read.Count(r.Data)
		}
		if page.CaughtUp && read.Records == before {
			return errAllRead
		}
		return nil
	})
	if errors.Is(err, errAllRead) {
		return nil
	}
	return err
}
