package client_test

import (
	"context"
	"net"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/queue"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node/testcluster"
	"github.com/runnel-io/runnel/stream"
)

// fixture is a node with the queue "q" on the stream "s", in simulated time.
type fixture struct {
	t    *testing.T
	ctx  context.Context
	node *testcluster.Node
	c    *client.Client
	q    *queue.Queue
}

func queueSimulate(t *testing.T, test func(*testing.T, *fixture)) {
	t.Helper()
	testnet.Simulate(t, func(t *testing.T) {
		test(t, newFixture(t, testcluster.Start(t, broker.Config{AwaitChanges: true})))
	})
}

func newFixture(t *testing.T, node *testcluster.Node) *fixture {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	t.Cleanup(cancel)
	f := &fixture{t: t, ctx: ctx, node: node, c: node.Client(t)}
	f.create()
	return f
}

func (f *fixture) create() {
	f.t.Helper()
	f.must(f.c.CreateStream(f.ctx, "s", client.StreamSpec{Mode: client.OnDemand}))
	f.must(errorOf(f.c.WaitActive(f.ctx, "s")))
	var err error
	f.q, err = queue.Create(f.ctx, f.c, "q", queue.Spec{Stream: "s"})
	f.must(err)
}

// recreate deletes the queue and its stream, and creates both again.
func (f *fixture) recreate() {
	f.t.Helper()
	f.must(f.q.Delete(f.ctx))
	f.must(f.c.DeleteStream(f.ctx, "s"))
	f.create()
}

func errorOf[T any](_ T, err error) error { return err }

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) wantCode(err error, code stream.Code) {
	f.t.Helper()
	if err == nil || stream.CodeOf(err) != code {
		f.t.Errorf("got %v, want %v", err, code)
	}
}

// put stores n records in one shard, whose data are their numbers.
func (f *fixture) put(n int) {
	f.t.Helper()
	for i := range n {
		f.putData([]byte(strconv.Itoa(i)))
	}
}

func (f *fixture) putData(data []byte) {
	f.t.Helper()
	f.must(errorOf(f.c.Put(f.ctx, "s", client.Record{PartitionKey: "k", Data: data})))
}

// receiver is a queue or its dead letters.
type receiver interface {
	Receive(context.Context, queue.ReceiveOptions) ([]queue.Record, error)
}

// receive waits for n records.
func (f *fixture) receive(from receiver, n int) (all []queue.Record) {
	f.t.Helper()
	for len(all) < n {
		records, err := from.Receive(f.ctx, queue.ReceiveOptions{Limit: n - len(all), Wait: queue.MaxWait})
		f.must(err)
		all = append(all, records...)
	}
	return all
}

// stats returns the queue's counts after a second.
func (f *fixture) stats() queue.Stats {
	f.t.Helper()
	time.Sleep(time.Second)
	s, err := f.q.Stats(f.ctx)
	f.must(err)
	return s
}

// worker is a running call of Work.
type worker struct {
	cancel context.CancelFunc
	done   chan struct{}
	err    error // valid once done is closed

	mu       sync.Mutex
	reported []error
}

func (f *fixture) work(c *client.Client, h queue.Handler, opts ...queue.Option) *worker {
	ctx, cancel := context.WithCancel(f.ctx)
	w := &worker{cancel: cancel, done: make(chan struct{})}
	report := queue.WithErrors(func(err error) {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.reported = append(w.reported, err)
	})
	go func() {
		defer close(w.done)
		w.err = queue.New(c, "q").Work(ctx, h, append([]queue.Option{report}, opts...)...)
	}()
	f.t.Cleanup(func() { _ = w.stop() })
	return w
}

func (w *worker) stop() error {
	w.cancel()
	<-w.done
	return w.err
}

// recordErrors returns the errors that the worker has reported about single records.
func (w *worker) recordErrors() []error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(w.reported), func(err error) bool {
		_, ok := err.(*queue.RecordError)
		return !ok
	})
}

// link is a client's network. While it is cut, it holds all bytes back, as TCP does in a partition.
type link struct {
	mu     sync.Mutex
	healed chan struct{} // nil unless the link is cut
}

// linkedClient returns a client whose link can be cut.
func (f *fixture) linkedClient() (*client.Client, *link) {
	l, dial := &link{}, testnet.Dialer(f.t)
	return f.node.Client(f.t, client.WithDialOptions(grpc.WithContextDialer(func(ctx context.Context, addr string) (net.Conn, error) {
		conn, err := dial(ctx, addr)
		if err != nil {
			return nil, err
		}
		return &linkConn{Conn: conn, link: l, closed: make(chan struct{})}, nil
	}))), l
}

func (l *link) cut() (heal func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.healed = make(chan struct{})
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		close(l.healed)
		l.healed = nil
	}
}

type linkConn struct {
	net.Conn
	link   *link
	closed chan struct{}
	once   sync.Once
}

func (c *linkConn) wait() error {
	c.link.mu.Lock()
	healed := c.link.healed
	c.link.mu.Unlock()
	if healed == nil {
		return nil
	}
	select {
	case <-healed:
		return nil
	case <-c.closed:
		return net.ErrClosed
	}
}

func (c *linkConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if err := c.wait(); err != nil {
		return 0, err
	}
	return n, err
}

func (c *linkConn) Write(b []byte) (int, error) {
	if err := c.wait(); err != nil {
		return 0, err
	}
	return c.Conn.Write(b)
}

func (c *linkConn) Close() error {
	c.once.Do(func() { close(c.closed) })
	return c.Conn.Close()
}
