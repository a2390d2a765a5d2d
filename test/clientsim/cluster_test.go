package clientsim

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/simcluster"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/faultfs"
)

const (
	grpcPort = 1
	peerPort = 2

	clockFormat = "15:04:05.000"
)

// cluster is three whole nodes with quotas, and the network between them and their clients.
type cluster struct {
	fabric  *testnet.Fabric
	servers []*server
	clients []*client.Client
	begun   time.Time
	skipped atomic.Int64   // nanoseconds by which the nodes' clocks are ahead
	dying   errgroup.Group // closes the killed nodes
	logger  *slog.Logger
	log     strings.Builder // read it only after close
	// configure, if set, changes a node's configuration before it starts.
	configure func(*server, *node.Config) error
}

// server is a host, its disk, and the node that runs there.
type server struct {
	name  string
	host  *testnet.Host
	disk  *storage.MemFS
	links sync.Mutex // see faultfs.LinkUnder
	node  *node.Node // nil while it is down
	// killed keeps a node off the network after its successor has started.
	killed *atomic.Bool
}

func newCluster() *cluster {
	c := &cluster{fabric: testnet.NewFabric(2 * time.Millisecond), begun: time.Now()}
	c.logger = slog.New(slog.NewTextHandler(&c.log, nil))
	for i := range 3 {
		c.servers = append(c.servers, &server{name: fmt.Sprint("node ", i), host: c.fabric.AddHost(), disk: storage.NewCrashableMem()})
	}
	return c
}

// now is the time on the nodes' wall clocks.
func (c *cluster) now() time.Time { return time.Now().Add(time.Duration(c.skipped.Load())) }

func (c *cluster) addrs() (addrs []string) {
	for _, s := range c.servers {
		addrs = append(addrs, s.host.Addr(grpcPort))
	}
	return addrs
}

func (c *cluster) form() error {
	errs := make([]error, len(c.servers))
	var all sync.WaitGroup
	for i, s := range c.servers {
		all.Go(func() { errs[i] = c.start(s) })
	}
	all.Wait()
	if err := errors.Join(errs...); err != nil {
		return err
	}
	// A new group cannot lose a replica before all are voters.
	return within("every group has three voters", func(ctx context.Context) error {
		status, err := c.servers[0].node.Broker().ClusterStatus(ctx)
		for _, g := range status.Groups {
			if len(g.Members) != 3 || slices.ContainsFunc(g.Members, func(m raftlog.Member) bool { return !m.Voter }) {
				return fmt.Errorf("group %d has %v", g.ID, g.Members)
			}
		}
		if err == nil && len(status.Groups) <= 3 {
			return errors.New("the cluster has not added the groups of its key-value store")
		}
		return err
	})
}

// start returns when the server's node is ready.
func (c *cluster) start(s *server) error {
	grpcListener, grpcErr := s.host.Listen(grpcPort)
	peerListener, peerErr := s.host.Listen(peerPort)
	if err := errors.Join(grpcErr, peerErr); err != nil {
		return err
	}
	killed := new(atomic.Bool)
	s.killed = killed
	dial := func(ctx context.Context, addr string) (net.Conn, error) {
		if killed.Load() {
			return nil, net.ErrClosed
		}
		return s.host.Dial(ctx, addr)
	}
	cfg := node.Config{
		DataDir: "data", FS: faultfs.LinkUnder(s.disk, &s.links), Expect: len(c.servers),
		GRPC: grpcListener, Peer: peerListener, Dial: dial,
		Logger: c.logger.With("at", s.name),
		Broker: broker.Config{
			DataGroups: 2, Quotas: true,
			Advertised: broker.Addresses{GRPC: s.host.Addr(grpcPort), Peer: s.host.Addr(peerPort)},
		}.WithClock(c.now, func() time.Duration { return c.now().Sub(c.begun) + time.Hour }), // 0 means "never"
	}
	for _, other := range c.servers {
		cfg.Join = append(cfg.Join, other.host.Addr(peerPort))
	}
	if c.configure != nil {
		if err := c.configure(s, &cfg); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
	defer cancel()
	started, err := node.Start(ctx, cfg)
	if err == nil {
		s.node = started
		err = started.Ready(ctx)
	}
	if err != nil {
		return fmt.Errorf("start %s: %w", s.name, err)
	}
	return nil
}

// kill ends a node at once, and keeps on its disk what was synced and some of the rest.
func (c *cluster) kill(s *server, rng *rand.Rand) {
	s.killed.Store(true)
	s.host.Crash()
	s.links.Lock()
	s.disk = s.disk.CrashClone(storage.CrashCloneCfg{UnsyncedDataPercent: rng.IntN(101), RNG: rng})
	s.links.Unlock()
	dead := s.node
	s.node = nil
	// The node's goroutines run on for a while, without a network and on a disk that is gone. A deadline
	// would make gRPC wait for them on a mutex, which stops simulated time.
	c.dying.Go(func() error {
		_ = dead.Close(context.Background()) // it cannot stop in good order
		if supervisor := dead.Broker().Cluster().Supervisor(); supervisor.TakePanics() > 0 {
			return fmt.Errorf("a service of %s panicked: %v", s.name, supervisor.Conditions())
		}
		return nil
	})
}

// connect returns a client on a host, which close ends.
func (c *cluster) connect(host *testnet.Host, addrs []string, opts ...grpc.DialOption) *client.Client {
	connected, err := client.New(strings.Join(addrs, ","), client.WithDialOptions(append(opts, grpc.WithContextDialer(host.Dial))...))
	if err != nil {
		panic(err) // the addresses and options are fixed
	}
	c.clients = append(c.clients, connected)
	return connected
}

func (c *cluster) close(rng *rand.Rand) error {
	var errs []error
	c.fabric.Heal()
	for _, connected := range c.clients {
		errs = append(errs, connected.Close())
	}
	for _, s := range c.servers {
		if s.node != nil {
			c.kill(s, rng)
		}
	}
	errs = append(errs, c.dying.Wait())
	// The clock stops when the world ends, but some goroutines outlive their connections until a timer fires.
	time.Sleep(10 * time.Minute)
	return errors.Join(errs...)
}

// program is a user's process: a host with one client.
type program struct {
	name   string
	host   *testnet.Host
	client *client.Client
	rng    *rand.Rand // of the program's main goroutine
}

// newProgram returns a program that was given the address of one node, or less often those of all.
func (w *world) newProgram(name string, opts ...grpc.DialOption) program {
	addrs := w.addrs()
	if w.rng.IntN(4) > 0 {
		addrs = []string{pick(w.rng, addrs...)}
	}
	return w.newProgramAt(addrs, name, opts...)
}

func (w *world) newProgramAt(addrs []string, name string, opts ...grpc.DialOption) program {
	host := w.fabric.AddHost()
	w.note("%s is given %v", name, addrs)
	return program{name: name, host: host, client: w.connect(host, addrs, opts...), rng: simcluster.Fork(w.rng)}
}

// note adds a line to the log that a failing world prints.
func (c *cluster) note(format string, args ...any) {
	c.logger.Info("simulation: " + fmt.Sprintf(format, args...))
}

// restartable is the part of a program that its operator can stop in good order and start again.
type restartable struct {
	stop atomic.Pointer[context.CancelFunc]
}

// repeat calls run until ctx ends, with a context that restart cancels.
func (r *restartable) repeat(ctx context.Context, run func(context.Context)) {
	for running := true; running; running = sleep(ctx, 500*time.Millisecond) {
		once, cancel := context.WithCancel(ctx)
		r.stop.Store(&cancel)
		run(once)
		cancel()
	}
}

func (r *restartable) restart() { (*r.stop.Load())() }
