package kv

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/fault"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/raftlog/simnet"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/faultfs"
	"github.com/runnel-io/runnel/stream"
)

// world is a cluster of real brokers and stores on simulated disks and a simulated network. It must
// live in a synctest bubble.
type world struct {
	size       int
	kv         Config
	quotas     bool
	truncation raftlog.Truncation

	net     *simnet.Net
	nodes   []*server
	begun   time.Time
	skipped atomic.Int64 // by skipAnHour
	log     logTail
	ending  sync.WaitGroup // processes that are being closed

	diskFull  atomic.Bool
	snapshots atomic.Int64 // installed in key-value groups
	// intercept, if set, stands between every relay and PutOnce.
	intercept atomic.Pointer[func(put func() error) error]
	searches  atomic.Int64 // puts that a shard answered with CodeForgotten

	mu       sync.Mutex
	failures []error
}

// server is a node's disk and the process that currently runs on it.
type server struct {
	id      string
	links   sync.Mutex // held while the disk links a file or is cloned
	disk    *storage.MemFS
	process atomic.Pointer[process]
}

type process struct {
	net    *simnet.Node
	disk   *storage.Store
	host   *raftlog.Host
	broker *broker.Broker
	*Store

	open     atomic.Bool // the fields above are set
	dead     atomic.Bool // its responses reach nobody
	cutAfter atomic.Int64
	cut      atomic.Pointer[func()] // called before the disk operation that takes cutAfter to 0
}

func (w *world) fail(format string, args ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.failures = append(w.failures, fmt.Errorf(format, args...))
}

func (w *world) failure() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return errors.Join(w.failures...)
}

// form starts the nodes and waits until they are a cluster.
func (w *world) form(seed uint64) error {
	w.begun, w.net = time.Now(), simnet.New(rand.New(rand.NewPCG(seed, 0)))
	w.net.SetWeather(simnet.Weather{MinDelay: 500 * time.Microsecond, MaxDelay: 3 * time.Millisecond})
	for i := range w.size {
		w.nodes = append(w.nodes, &server{id: fmt.Sprintf("%016x", 10+i), disk: storage.NewCrashableMem()})
	}
	for i, n := range w.nodes {
		err := w.start(n)
		if err == nil && i > 0 {
			err = retry("join", func(ctx context.Context) error {
				_, err := w.at(0).broker.Join(ctx, metadata.Node{ID: n.id, Supports: metadata.ProgramVersion})
				return err
			})
		}
		if err != nil {
			return err
		}
	}
	for i := range w.nodes {
		if err := retry("form the cluster", w.at(i).broker.Ready); err != nil {
			return err
		}
	}
	return nil
}

func (w *world) at(node int) *process { return w.nodes[node].process.Load() }

func (w *world) start(n *server) (err error) {
	p := &process{net: w.net.Node(n.id)}
	n.process.Store(p)
	broken := func(err error) {
		if !p.dead.Load() {
			w.fail("node %s is broken: %w", n.id, err)
		}
	}
	brokenIn := func(_ uint32, err error) { broken(err) }
	log := slog.New(slog.NewTextHandler(&w.log, nil)).With("node", n.id[15:])
	fs := faultfs.Hook(faultfs.LinkUnder(n.disk, &n.links), func(string) error {
		if cut := p.cut.Load(); p.cutAfter.Add(-1) == 0 && cut != nil {
			(*cut)()
		}
		return nil
	})
	p.disk, err = storage.Open(storage.Config{
		Dir: "data", FS: fs, MemtableBytes: 512 << 10, BlockCacheBytes: 1 << 20, OnFatal: broken, FreeBytes: w.freeBytes,
		Fault: func(at fault.Point, group uint32) {
			if at == fault.InstallRestored && group > 1 {
				w.snapshots.Add(1)
			}
		},
	})
	if err != nil {
		return err
	}
	p.host, err = raftlog.NewHost(raftlog.Config{
		NodeID: n.id, Store: p.disk, FS: fs, Transport: p.net, Truncation: w.truncation, Logger: log,
		OnFatal: broken, OnQuarantine: brokenIn, Observe: raftlog.Observe{Unfit: brokenIn},
	})
	if err != nil {
		return err
	}
	p.net.Spool, p.net.Offer = p.host.Spool, p.host.Offer
	now := func() time.Time { return time.Now().Add(time.Duration(w.skipped.Load())) }
	cfg := broker.Config{NodeID: n.id, DataGroups: 1, Quotas: w.quotas, TailCacheBytes: 1 << 20}
	deps := broker.Deps{Store: p.disk, Host: p.host, Logger: log, OnCorrupt: brokenIn, Register: func(c *cluster.Cluster) { p.Store = New(c, w.kv) }}
	if w.size > 1 {
		cfg.Cluster, cfg.Found, cfg.Expect, deps.Peers = [16]byte{1}, n == w.nodes[0], w.size, peers{w, p}
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if p.broker, err = broker.Open(ctx, cfg.WithClock(now, func() time.Duration { return now().Sub(w.begun) }), deps); err != nil {
		return err
	}
	p.StartRelay(interceptedStreams{p.broker.Outbox(), w})
	p.open.Store(true)
	return nil
}

func (w *world) freeBytes(string) (free, total uint64, err error) {
	if w.diskFull.Load() {
		return 0, 1 << 40, nil
	}
	return 1 << 40, 1 << 40, nil
}

// cutPower silences the nodes, and leaves on their disks what was synced and some of what was not.
func (w *world) cutPower(rng *rand.Rand, nodes ...*server) {
	for _, n := range nodes {
		n.process.Load().dead.Store(true)
	}
	for _, n := range nodes {
		_ = n.process.Load().net.Close()
	}
	for _, n := range nodes {
		n.links.Lock()
		n.disk = n.disk.CrashClone(storage.CrashCloneCfg{UnsyncedDataPercent: rng.IntN(101), RNG: rng})
		n.links.Unlock()
	}
}

// end closes a node's process in the background.
func (w *world) end(n *server) {
	p := n.process.Load()
	if p == nil {
		return
	}
	p.dead.Store(true)
	w.ending.Go(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
		defer cancel()
		if p.broker != nil {
			_ = p.broker.Close(ctx) // a process without power may fail in any way
		}
		if p.host != nil {
			_ = p.host.Close(context.Background())
		}
		if p.disk != nil {
			_ = p.disk.Close()
		}
	})
}

func (w *world) close() {
	for _, n := range w.nodes {
		w.end(n)
	}
	w.ending.Wait()
	w.net.Close()
}

// retry repeats f for some simulated minutes.
func retry(what string, f func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
	defer cancel()
	for {
		err := f(ctx)
		if err == nil {
			return nil
		}
		select {
		case <-time.After(100 * time.Millisecond):
		case <-ctx.Done():
			return fmt.Errorf("%s: %w", what, err)
		}
	}
}

func (w *world) createStream(name string, shards int) error {
	err := retry("create "+name, func(ctx context.Context) error {
		if err := w.at(0).broker.CreateStream(ctx, broker.StreamSpec{Name: name, Shards: shards}); stream.CodeOf(err) != stream.CodeInUse {
			return err
		}
		return nil
	})
	if err != nil {
		return err
	}
	return w.awaitActive(name)
}

func (w *world) awaitActive(name string) error {
	return retry("wait for "+name, func(ctx context.Context) error {
		info, err := w.at(0).broker.DescribeStreamSummary(ctx, name)
		if err == nil && info.Status != broker.StatusActive {
			err = fmt.Errorf("it is %s", info.Status)
		}
		return err
	})
}

func (w *world) awaitDelivery(p Partition, name string) error {
	return retry("deliver to "+name, func(ctx context.Context) error {
		backlog, err := w.at(0).Backlog(ctx, p, name)
		if err == nil && backlog.Events > 0 {
			err = fmt.Errorf("partition %s has the backlog %+v", p, backlog)
		}
		return err
	})
}

// readStream returns the records of each shard. Parents come before their children.
func (w *world) readStream(name string) (shards [][]stream.Record, err error) {
	b := w.at(0).broker
	err = retry("read "+name, func(ctx context.Context) error {
		infos, _, err := b.ListShards(ctx, name, broker.ShardFilter{}, -1, 10_000)
		if err != nil {
			return err
		}
		shards = make([][]stream.Record, len(infos))
		for i, info := range infos {
			token, err := b.Iterator(ctx, name, info.ID.Name(), broker.From{Kind: broker.TrimHorizon})
			for err == nil && token != "" {
				var page broker.ReadResult
				page, err = b.Read(ctx, token, stream.MaxReadRecords)
				for _, r := range page.Records() {
					shards[i] = append(shards[i], r)
				}
				if token = page.NextToken; page.MillisBehind == 0 {
					break
				}
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
	return shards, err
}

// skipAnHour makes the streams' group forget all producers. A group counts at most ten seconds
// between two entries, so this advances the clocks in steps and writes after each.
func (w *world) skipAnHour() error {
	err := w.createStream("filler", 1)
	for step := 0; step < 370 && err == nil; step++ {
		w.skipped.Add(int64(10 * time.Second))
		err = retry("put", func(ctx context.Context) error {
			results, err := w.at(0).broker.Put(ctx, "filler", []broker.PutRecord{{PartitionKey: "k"}})
			if err == nil {
				err = results[0].Err
			}
			return err
		})
	}
	return err
}

// interceptPuts sets world.intercept; nil removes it.
func (w *world) interceptPuts(f func(put func() error) error) { w.intercept.Store(&f) }

func loseResponse(put func() error) error {
	_ = put()
	return stream.Errorf(stream.CodeUnknownOutcome, "the response was lost")
}

func loseRequest(func() error) error {
	return stream.Errorf(stream.CodeUnknownOutcome, "the request was lost")
}

// hangingStream never responds to the relay.
const hangingStream = "hanging"

type interceptedStreams struct {
	Streams

	w *world
}

func (s interceptedStreams) PutOnce(ctx context.Context, name string, once stream.Once, records []stream.Record) (end stream.Position, err error) {
	if name == hangingStream {
		<-ctx.Done()
		return 0, stream.Wrap(stream.CodeUnknownOutcome, ctx.Err(), "no response")
	}
	put := func() (err error) {
		if end, err = s.Streams.PutOnce(ctx, name, once, records); stream.CodeOf(err) == stream.CodeForgotten {
			s.w.searches.Add(1)
		}
		return err
	}
	if intercept := s.w.intercept.Load(); intercept != nil && *intercept != nil {
		err = (*intercept)(put)
	} else {
		err = put()
	}
	if err != nil {
		return 0, err
	}
	return end, nil
}

// peers connects a process to the others over the simulated network.
type peers struct {
	w    *world
	from *process
}

type peer struct {
	peers

	to string
}

func (p peers) Peer(node string) broker.Peer { return peer{p, node} }

// remote runs f at the other node, and reports a network failure as the real transport does.
func remote[T any](ctx context.Context, p peer, f func(context.Context, broker.Local) (T, error)) (T, error) {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	deadline, _ := ctx.Deadline()
	var result, none T
	var arrived atomic.Bool
	err := p.from.net.Call(ctx, p.to, func(ctx context.Context) (err error) {
		arrived.Store(true)
		other := p.w.at(slices.IndexFunc(p.w.nodes, func(n *server) bool { return n.id == p.to }))
		if !other.open.Load() {
			return stream.Errorf(stream.CodeUnavailable, "node %s is starting", p.to)
		}
		ctx, cancel := context.WithDeadline(ctx, deadline)
		defer cancel()
		result, err = f(ctx, other.broker.Local())
		return err
	})
	_, answered := errors.AsType[*stream.Error](err)
	switch {
	case err == nil:
		return result, nil
	case answered:
		return none, err
	case arrived.Load() || ctx.Err() != nil || errors.Is(err, simnet.ErrClosed):
		return none, stream.Wrap(stream.CodeUnknownOutcome, err, "the connection was lost")
	}
	return none, stream.Wrap(stream.CodeUnavailable, err, "the node is unreachable")
}

func (p peer) Put(ctx context.Context, name string, records []broker.PutRecord) ([]broker.PutResult, error) {
	records = slices.Clone(records)
	return remote(ctx, p, func(ctx context.Context, b broker.Local) ([]broker.PutResult, error) {
		return b.Put(ctx, name, records)
	})
}

func (p peer) PutOnce(ctx context.Context, name string, once stream.Once, records []broker.PutRecord) ([]broker.PutResult, error) {
	records = slices.Clone(records)
	return remote(ctx, p, func(ctx context.Context, b broker.Local) ([]broker.PutResult, error) {
		return b.PutOnce(ctx, name, once, records)
	})
}

func (p peer) Read(ctx context.Context, req broker.ReadRequest) (broker.Part, error) {
	return remote(ctx, p, func(ctx context.Context, b broker.Local) (broker.Part, error) { return b.Read(ctx, req) })
}

func (p peer) Call(ctx context.Context, method string, request []byte) ([]byte, error) {
	return remote(ctx, p, func(ctx context.Context, b broker.Local) ([]byte, error) { return b.Call(ctx, method, request) })
}

// logTail keeps the last lines that the nodes logged, to show after a failure.
type logTail struct {
	mu    sync.Mutex
	lines []string
}

func (l *logTail) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines = append(l.lines[max(0, len(l.lines)-100):], string(line))
	return len(line), nil
}

func (l *logTail) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Join(l.lines, "")
}
