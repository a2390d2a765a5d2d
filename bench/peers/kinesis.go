package main

import (
	"context"
	"errors"
	"net"
	"path/filepath"

	"golang.org/x/sync/errgroup"

	loads "github.com/runnel-io/runnel/bench/load"
	"github.com/runnel-io/runnel/bench/overaws"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/freeport"
	"github.com/runnel-io/runnel/stream"
)

// emulator is a server of the AWS protocol that runs on Node.js.
type emulator struct {
	name    string
	modules string // directory of its packages
	script  string // below it
	env     func(port string) []string
	args    func(port string) []string

	addr string
}

func (e *emulator) setup() string { return e.name + ", in memory" }

func (e *emulator) start(ctx context.Context, dir string) (*servers, error) {
	addrs, err := freeport.Addrs(2)
	if err != nil {
		return nil, err
	}
	e.addr = addrs[0]
	script, err := filepath.Abs(filepath.Join(e.modules, e.script))
	if err != nil {
		return nil, err
	}
	_, port, _ := net.SplitHostPort(e.addr)
	_, other, _ := net.SplitHostPort(addrs[1])
	env := append(e.env(port), "KINESIS_MOCK_TLS_PORT="+other, "KINESIS_MOCK_CERT_PATH="+filepath.Join(filepath.Dir(script), "server.json"))
	p, err := launch(dir, env, "node", append([]string{script}, e.args(port)...)...)
	if err != nil {
		return nil, err
	}
	s := &servers{processes: []*process{p}}
	err = s.await(ctx, func(ctx context.Context) error {
		return withService(e.addr, func(c *overaws.Service) error {
			if _, err := c.Shards(ctx, "none"); stream.CodeOf(err) != stream.CodeNotFound {
				return err
			}
			return nil
		})
	})
	if err != nil {
		return nil, errors.Join(err, s.stop())
	}
	return s, nil
}

func (e *emulator) open(ctx context.Context, name string, _ load) (topic, error) {
	return openKinesis(ctx, []string{e.addr}, name)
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
	ctx, cancel := context.WithTimeout(ctx, readyPatience)
	defer cancel()
	return &kinesisStream{addrs, name}, withService(addrs[0], func(c *overaws.Service) error { return c.Create(ctx, name, shards) })
}

func (s *kinesisStream) writer(_ context.Context, caller int) (writer, error) {
	c, err := service(s.addrs[caller%len(s.addrs)])
	return kinesisWriter{c, s.name}, err
}

type kinesisWriter struct {
	service *overaws.Service
	name    string
}

func (w kinesisWriter) put(ctx context.Context, records []record) error {
	batch := make([]client.Record, len(records))
	for i, r := range records {
		batch[i] = client.Record{Data: r.data, PartitionKey: r.key}
	}
	results, err := w.service.Putter(w.name).Put(ctx, loads.NewBatch(batch))
	for _, r := range results {
		if r.Err != nil {
			return r.Err
		}
	}
	return err
}

func (w kinesisWriter) flush(context.Context) error { return w.service.Close() }

func (s *kinesisStream) drop(ctx context.Context) error {
	return withService(s.addrs[0], func(c *overaws.Service) error { return c.Delete(ctx, s.name) })
}

func (s *kinesisStream) readAll(ctx context.Context) (all tally, err error) {
	var ids []string
	err = withService(s.addrs[0], func(c *overaws.Service) (err error) {
		ids, err = c.Shards(ctx, s.name)
		return err
	})
	if err != nil {
		return all, err
	}
	parts := make([]tally, len(ids))
	group, ctx := errgroup.WithContext(ctx)
	for i, id := range ids {
		group.Go(func() error {
			return withService(s.addrs[i%len(s.addrs)], func(c *overaws.Service) error { return s.readShard(ctx, c, id, &parts[i]) })
		})
	}
	err = group.Wait()
	for _, p := range parts {
		all.add(p)
	}
	return all, err
}

var errAllRead = errors.New("all is read")

func (s *kinesisStream) readShard(ctx context.Context, c *overaws.Service, shard string, read *tally) error {
	err := c.Poller(s.name, 0).Read(ctx, shard, loads.From{}, func(page *loads.Chunk) error {
		before := read.records
		for r := range page.Records {
			read.count(r.Data)
		}
		if page.CaughtUp && read.records == before {
			return errAllRead
		}
		return nil
	})
	if errors.Is(err, errAllRead) {
		return nil
	}
	return err
}
