package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/runnel-io/runnel/internal/freeport"
)

const (
	replicas    = 3
	natsVersion = "2.15.2"
)

// jetStream is a cluster of three NATS servers that sync whatever they store.
type jetStream struct {
	program string
	way     natsWay // of putting many records

	urls map[string]string // by the server's name
}

func (j *jetStream) setup() string {
	return fmt.Sprintf("nats-server %s, sync_interval: always, 3 file replicas of one stream, callers connected to its leader; batch mode: %s", natsVersion, j.way)
}

const natsConfig = `server_name: n%d
listen: %q
jetstream { store_dir: data, sync_interval: always }
cluster { name: peers, listen: %q, routes: [%s] }
`

func (j *jetStream) start(ctx context.Context, dir string) (*servers, error) {
	addrs, err := freeport.Addrs(2 * replicas)
	if err != nil {
		return nil, err
	}
	var routes []string
	for _, addr := range addrs[replicas:] {
		routes = append(routes, fmt.Sprintf("%q", "nats://"+addr))
	}
	j.urls = map[string]string{}
	s := &servers{}
	for i := range replicas {
		own := filepath.Join(dir, fmt.Sprint(i))
		config := fmt.Sprintf(natsConfig, i, addrs[i], addrs[replicas+i], strings.Join(routes, ", "))
		if err := errors.Join(os.MkdirAll(own, 0o700), os.WriteFile(filepath.Join(own, "nats.conf"), []byte(config), 0o600)); err != nil {
			return nil, errors.Join(err, s.stop())
		}
		p, err := launch(own, nil, j.program, "-c", "nats.conf")
		if err != nil {
			return nil, errors.Join(err, s.stop())
		}
		s.processes = append(s.processes, p)
		j.urls[fmt.Sprint("n", i)] = "nats://" + addrs[i]
	}
	if err := s.await(ctx, j.ready); err != nil {
		return nil, errors.Join(err, s.stop())
	}
	return s, nil
}

// ready makes a replicated stream, which needs all servers.
func (j *jetStream) ready(ctx context.Context) error {
	t, err := j.open(ctx, "ready", load{batch: 1})
	if err != nil {
		return err
	}
	return t.drop(ctx)
}

// open makes one stream: three or eight, with a leader on each server, take more
// processor time for the same records.
func (j *jetStream) open(ctx context.Context, name string, l load) (topic, error) {
	way := j.way
	if l.waits() {
		way = oneByOne
	}
	conn, js, err := connectNATS(j.urls["n0"])
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	made, err := js.CreateStream(ctx, jetstream.StreamConfig{
		Name: name, Subjects: []string{name}, Storage: jetstream.FileStorage, Replicas: replicas,
		AllowAtomicPublish: way == atomically, AllowBatchPublish: way == fastIngest,
	})
	if err != nil {
		return nil, fmt.Errorf("create %s: %w", name, err)
	}
	leader := made.CachedInfo().Cluster.Leader
	t := &natsTopic{name: name, way: way}
	if t.conn, t.leader, err = connectNATS(j.urls[leader]); err != nil {
		return nil, fmt.Errorf("connect to the leader %q: %w", leader, err)
	}
	return t, nil
}

func connectNATS(url string) (*nats.Conn, jetstream.JetStream, error) {
	conn, err := nats.Connect(url, nats.Timeout(time.Minute))
	if err != nil {
		return nil, nil, err
	}
	js, err := jetstream.New(conn, jetstream.WithDefaultTimeout(time.Minute))
	return conn, js, err
}

// natsTopic is a stream, seen from its leader.
type natsTopic struct {
	name   string
	way    natsWay
	conn   *nats.Conn
	leader jetstream.JetStream
}

func (t *natsTopic) drop(ctx context.Context) error {
	defer t.conn.Close()
	return t.leader.DeleteStream(ctx, t.name)
}

func (t *natsTopic) readAll(ctx context.Context) (read tally, err error) {
	made, err := t.leader.Stream(ctx, t.name)
	if err != nil || made.CachedInfo().State.Msgs == 0 {
		return read, err
	}
	c, err := made.OrderedConsumer(ctx, jetstream.OrderedConsumerConfig{})
	if err != nil {
		return read, err
	}
	messages, err := c.Messages()
	if err != nil {
		return read, err
	}
	defer messages.Stop()
	for {
		m, err := messages.Next(jetstream.NextContext(ctx))
		if err != nil {
			return read, err
		}
		read.count(m.Data())
		meta, err := m.Metadata()
		if err != nil || meta.NumPending == 0 {
			return read, err
		}
	}
}
