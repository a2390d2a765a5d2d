package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"strings"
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

func (k *kinesalite) setup(variant) string { return "kinesalite 3.3.3, in memory" }

func (k *kinesalite) minWarmUp() (first, later time.Duration) { return 8 * time.Second, 0 }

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
	return withService(endpoint{addr: k.addr}, func(c *overaws.Service) error {
		if _, err := c.Shards(ctx, "none"); stream.CodeOf(err) != stream.CodeNotFound {
			return err
		}
		return nil
	})
}

func (k *kinesalite) open(ctx context.Context, name string, _ load) (topic, error) {
	return openKinesis(ctx, []endpoint{{addr: k.addr}}, name, shards)
}

// endpoint is a server of the AWS protocol, and the key to sign with. Without a key, a dummy is used.
type endpoint struct{ addr, keyID, secret string }

// checkVerifies returns an error unless the server accepts the signature of a PutRecords call, and rejects one
// that was made with another secret. The calls name a stream that does not exist.
func (e endpoint) checkVerifies(ctx context.Context) error {
	put := func(c *overaws.Service) error { return kinesisWriter{c, "none"}.Put(ctx, harness.Random(8).Take(2)) }
	if err := withService(e, put); stream.CodeOf(err) != stream.CodeNotFound {
		return errors.Join(fmt.Errorf("%s did not answer a correctly signed put with ResourceNotFoundException", e.addr), err)
	}
	e.secret += "-wrong"
	if err := withService(e, put); err == nil || !strings.Contains(err.Error(), "InvalidSignatureException") {
		return errors.Join(fmt.Errorf("%s did not reject the signature of a wrong secret key", e.addr), err)
	}
	return nil
}

// service is the client of runnel bench: an SDK takes more of the cores to read an answer than
// Runnel to write it, and would be what is measured.
func service(e endpoint) (*overaws.Service, error) {
	return overaws.New(overaws.Config{Endpoint: "http://" + e.addr, Encoding: "json", AccessKeyID: e.keyID, SecretAccessKey: e.secret})
}

// withService has connections of its own for do: Node.js closes those that rest.
func withService(e endpoint, do func(*overaws.Service) error) error {
	c, err := service(e)
	if err != nil {
		return err
	}
	return errors.Join(do(c), c.Close())
}

// kinesisStream is a stream that is used through the AWS protocol.
type kinesisStream struct {
	endpoints []endpoint // one for each node
	name      string
}

func openKinesis(ctx context.Context, endpoints []endpoint, name string, shards int) (topic, error) {
	ctx, cancel := context.WithTimeout(ctx, 90*time.Second)
	defer cancel()
	return &kinesisStream{endpoints, name}, withService(endpoints[0], func(c *overaws.Service) error { return c.Create(ctx, name, shards) })
}

func (s *kinesisStream) Writer(_ context.Context, caller int) (harness.Writer, error) {
	c, err := service(s.endpoints[caller%len(s.endpoints)])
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
	return withService(s.endpoints[0], func(c *overaws.Service) error { return c.Delete(ctx, s.name) })
}

func (s *kinesisStream) readAll(ctx context.Context) (all harness.Tally, err error) {
	var ids []string
	err = withService(s.endpoints[0], func(c *overaws.Service) (err error) {
		ids, err = c.Shards(ctx, s.name)
		return err
	})
	if err != nil {
		return all, err
	}
	return harness.Concurrently(ctx, len(ids), func(ctx context.Context, i int) (read harness.Tally, err error) {
		err = withService(s.endpoints[i%len(s.endpoints)], func(c *overaws.Service) error { return s.readShard(ctx, c, ids[i], &read) })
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
