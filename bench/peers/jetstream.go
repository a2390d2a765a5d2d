package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/runnel-io/runnel/bench/internal/harness"
	"github.com/runnel-io/runnel/internal/testkit/freeport"
)

const (
	replicas    = 3
	natsVersion = "2.15.2"
)

// jetStream is a cluster of three NATS servers that sync whatever they store.
type jetStream struct {
	program string
	way     natsWay // of putting many records
	keeps   bool    // a queue keeps acknowledged messages, as Runnel does, and saves the cost of deleting them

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

func (j *jetStream) start(ctx context.Context, dir string) (harness.Servers, error) {
	addrs, err := freeport.Addrs(2 * replicas)
	if err != nil {
		return nil, err
	}
	var routes []string
	for _, addr := range addrs[replicas:] {
		routes = append(routes, fmt.Sprintf("%q", "nats://"+addr))
	}
	j.urls = map[string]string{}
	var servers []harness.Command
	for i := range replicas {
		config := fmt.Sprintf(natsConfig, i, addrs[i], addrs[replicas+i], strings.Join(routes, ", "))
		servers = append(servers, harness.Command{
			Program: j.program, Args: []string{"-c", "nats.conf"}, Dir: filepath.Join(dir, fmt.Sprint(i)), Files: map[string]string{"nats.conf": config},
		})
		j.urls[fmt.Sprint("n", i)] = "nats://" + addrs[i]
	}
	return harness.Start(ctx, j.ready, servers...)
}

// ready makes a replicated stream, which needs all servers.
func (j *jetStream) ready(ctx context.Context) error {
	t, err := j.open(ctx, "ready", load{batch: 1})
	if err != nil {
		return err
	}
	return t.drop(ctx)
}

// open makes one stream for puts: three or eight, with a leader on each server, take more
// processor time for the same records. A replay gets a stream for each partition.
func (j *jetStream) open(ctx context.Context, name string, l load) (topic, error) {
	if l.queues() {
		return j.openQueue(ctx, name, l)
	}
	var streams partitioned
	for i := range max(l.partitions, 1) {
		s, err := j.openStream(ctx, fmt.Sprint(name, "-", i), l)
		if err != nil {
			return nil, errors.Join(err, streams.drop(ctx))
		}
		streams = append(streams, s)
	}
	return streams, nil
}

func (j *jetStream) openStream(ctx context.Context, name string, l load) (*natsTopic, error) {
	way := j.way
	if l.waits() {
		way = oneByOne
	}
	conn, js, err := connectNATS(j.urls["n0"])
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	retention := jetstream.LimitsPolicy
	if l.queues() && !j.keeps {
		retention = jetstream.WorkQueuePolicy
	}
	made, err := js.CreateStream(ctx, jetstream.StreamConfig{
		Name: name, Subjects: []string{name}, Storage: jetstream.FileStorage, Replicas: replicas, Retention: retention,
		AllowAtomicPublish: way == atomically, AllowBatchPublish: way == fastIngest,
	})
	if err != nil {
		return nil, fmt.Errorf("create %s: %w", name, err)
	}
	leader := made.CachedInfo().Cluster.Leader
	t := &natsTopic{name: name, way: way, urls: j.urls}
	if t.conn, t.leader, err = connectNATS(j.urls[leader]); err != nil {
		return nil, fmt.Errorf("connect to the leader %q: %w", leader, err)
	}
	return t, nil
}

func connectNATS(url string) (*nats.Conn, jetstream.JetStream, error) {
	if url == "" { // the library would try its default address
		return nil, nil, errors.New("JetStream named none of its servers as the leader")
	}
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
	urls   map[string]string // of all servers, by name
	conn   *nats.Conn
	leader jetstream.JetStream
}

func (t *natsTopic) drop(ctx context.Context) error {
	defer t.conn.Close()
	return t.leader.DeleteStream(ctx, t.name)
}

// natsPrefetch is how many bytes a consumer asks for ahead, as many as a subscriber of Runnel.
const natsPrefetch = 4 << 20

// readAll uses the cheapest kind of consumer: in memory, unreplicated, without acknowledgements,
// and read at the server that runs it.
func (t *natsTopic) readAll(ctx context.Context) (read harness.Tally, err error) {
	made, err := t.leader.Stream(ctx, t.name)
	if err != nil {
		return read, err
	}
	c, err := made.CreateConsumer(ctx, jetstream.ConsumerConfig{
		AckPolicy: jetstream.AckNonePolicy, Replicas: 1, MemoryStorage: true, InactiveThreshold: time.Minute,
	})
	if err != nil {
		return read, err
	}
	conn, local, err := connectNATS(t.urls[c.CachedInfo().Cluster.Leader])
	if err != nil {
		return read, err
	}
	defer conn.Close()
	if c, err = local.Consumer(ctx, t.name, c.CachedInfo().Name); err != nil {
		return read, err
	}
	state := made.CachedInfo().State
	messages, err := c.Messages(jetstream.PullMaxMessages(max(1, natsPrefetch*state.Msgs/max(state.Bytes, 1))))
	if err != nil {
		return read, err
	}
	defer messages.Stop()
	for range state.Msgs {
		m, err := messages.Next(jetstream.NextContext(ctx))
		if err != nil {
			return read, err
		}
		read.Count(m.Data())
	}
	return read, nil
}
