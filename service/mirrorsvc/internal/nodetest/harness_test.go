package nodetest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aws/aws-sdk-go-v2/credentials"
	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/faultfs"
)

const (
	grpcPort  = 1
	peerPort  = 2
	httpPort  = 3
	adminPort = 4
)

// world is some clusters on one simulated network. Only the test's goroutine may start and kill nodes.
type world struct {
	t       *testing.T
	ctx     context.Context
	rng     *rand.Rand
	fabric  *testnet.Fabric
	user    *testnet.Host // of the test's clients
	sites   []*site
	begun   time.Time
	skipped atomic.Int64 // nanoseconds by which the nodes' clocks are ahead
	dying   errgroup.Group
	logger  *slog.Logger
	log     strings.Builder
}

// simulate runs a test in simulated time. If it fails, it prints the end of the nodes' log.
func simulate(t *testing.T, test func(t *testing.T, w *world)) {
	t.Helper()
	seed := testenv.Seed(t)
	synctest.Test(t, func(t *testing.T) { test(t, newWorld(t, seed)) })
}

func newWorld(t *testing.T, seed uint64) *world {
	w := &world{t: t, ctx: t.Context(), rng: rand.New(rand.NewPCG(seed, 1)), fabric: testnet.NewFabric(time.Millisecond), begun: time.Now()}
	w.user, w.logger = w.fabric.AddHost(), slog.New(slog.NewTextHandler(&w.log, nil))
	t.Cleanup(w.close)
	return w
}

func (w *world) close() {
	w.fabric.Heal()
	for _, s := range w.sites {
		s.kill()
	}
	if err := w.dying.Wait(); err != nil {
		w.t.Error(err)
	}
	time.Sleep(10 * time.Minute) // some goroutines outlive their connections until a timer fires
	if w.t.Failed() {
		lines := slices.DeleteFunc(strings.Split(w.log.String(), "\n"), func(line string) bool { return !strings.Contains(line, "mirror") })
		w.t.Log("\n" + strings.Join(lines[max(0, len(lines)-40):], "\n"))
	}
}

// now is the time on the nodes' clocks.
func (w *world) now() time.Time { return time.Now().Add(time.Duration(w.skipped.Load())) }

// skip moves the clocks of all nodes forward, which costs much less than sleeping.
func (w *world) skip(d time.Duration) { w.skipped.Add(int64(d)) }

// link sets the state of the network between two sites.
func (w *world) link(a, b *site, state testnet.Link) {
	for _, one := range a.servers {
		for _, other := range b.servers {
			w.fabric.Set(one.host, other.host, state)
			w.fabric.Set(other.host, one.host, state)
		}
	}
}

func (w *world) check(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// site is one cluster.
type site struct {
	*world
	servers []*server
	change  []func(*node.Config) // applied at each start of a node
	client  *client.Client       // an operator's
}

// server is a host, its disk, and the node that runs there.
type server struct {
	site   *site
	name   string
	host   *testnet.Host
	disk   *storage.MemFS
	links  sync.Mutex   // see faultfs.LinkUnder
	node   *node.Node   // nil while it is down
	killed *atomic.Bool // keeps a node off the network after its successor has started
}

// site starts a cluster. A single node is standalone.
func (w *world) site(nodes int, change ...func(*node.Config)) *site {
	w.t.Helper()
	s := &site{world: w, change: change}
	for i := range nodes {
		name := fmt.Sprintf("%c%d", 'a'+len(w.sites), i)
		s.servers = append(s.servers, &server{site: s, name: name, host: w.fabric.AddHost(), disk: storage.NewCrashableMem()})
	}
	w.sites = append(w.sites, s)
	s.start()
	s.client = s.connect()
	if nodes > 1 { // a new group cannot lose a replica before all are voters
		testenv.Eventually(w.t, "every group has its voters", func() bool {
			status, err := s.broker().ClusterStatus(w.ctx)
			for _, g := range status.Groups {
				if len(g.Members) < min(nodes, 3) || slices.ContainsFunc(g.Members, func(m raftlog.Member) bool { return !m.Voter }) {
					return false
				}
			}
			return err == nil && len(status.Groups) > nodes
		})
	}
	return s
}

// start starts the nodes that are down, and waits until they are ready.
func (s *site) start() {
	s.t.Helper()
	var all errgroup.Group
	for _, one := range s.servers {
		if one.node == nil {
			all.Go(one.start)
		}
	}
	s.check(all.Wait())
}

func (s *site) kill() {
	for _, one := range s.servers {
		one.kill()
	}
}

func (s *site) addrs(port uint16) (all []string) {
	for _, one := range s.servers {
		all = append(all, one.host.Addr(port))
	}
	return all
}

// grpcAddr and httpURL are values for MirrorSpec.From.
func (s *site) grpcAddr() string { return strings.Join(s.addrs(grpcPort), ",") }
func (s *site) httpURL() string  { return "http://" + s.addrs(httpPort)[0] }

// broker returns the broker of a running node.
func (s *site) broker() *broker.Broker {
	return s.servers[slices.IndexFunc(s.servers, func(one *server) bool { return one.node != nil })].node.Broker()
}

func (s *site) connect(opts ...client.Option) *client.Client {
	s.t.Helper()
	c, err := client.New(s.grpcAddr(), append(opts, client.WithDialOptions(grpc.WithContextDialer(s.user.Dial)))...)
	s.check(err)
	s.t.Cleanup(func() { s.check(c.Close()) })
	return c
}

func (s *server) start() error {
	w, nodes, killed := s.site.world, len(s.site.servers), new(atomic.Bool)
	s.killed = killed
	cfg := node.Config{
		DataDir: "data", FS: faultfs.LinkUnder(s.disk, &s.links), Logger: w.logger.With("at", s.name), NoConsole: true,
		Dial: func(ctx context.Context, addr string) (net.Conn, error) {
			if killed.Load() {
				return nil, net.ErrClosed
			}
			return s.host.Dial(ctx, addr)
		},
		Broker: broker.Config{DataGroups: max(nodes, 2), Advertised: broker.Addresses{GRPC: s.host.Addr(grpcPort)}}.
			WithClock(w.now, func() time.Duration { return w.now().Sub(w.begun) + time.Hour }), // 0 means "never"
	}
	cfg.Delivery.Local, cfg.Delivery.AWS = true, credentials.NewStaticCredentialsProvider("test", "test", "")
	var errs [4]error
	cfg.GRPC, errs[0] = s.host.Listen(grpcPort)
	cfg.HTTP, errs[1] = s.host.Listen(httpPort)
	cfg.Admin, errs[3] = s.host.Listen(adminPort)
	if nodes > 1 {
		cfg.Expect, cfg.Join, cfg.Broker.Advertised.Peer = nodes, s.site.addrs(peerPort), s.host.Addr(peerPort)
		cfg.Peer, errs[2] = s.host.Listen(peerPort)
	}
	if err := errors.Join(errs[:]...); err != nil {
		return err
	}
	for _, change := range s.site.change {
		change(&cfg)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
	defer cancel()
	started, err := node.Start(ctx, cfg)
	if err != nil {
		return fmt.Errorf("start %s: %w", s.name, err)
	}
	s.node = started
	return started.Ready(ctx)
}

// metric returns the value of a series, or -1 if the node does not export it.
func (s *server) metric(series string) float64 {
	w := s.site.world
	transport := &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) { return w.user.Dial(ctx, addr) }}
	resp, err := (&http.Client{Transport: transport}).Get("http://" + s.host.Addr(adminPort) + "/metrics")
	w.check(err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	w.check(err)
	_, rest, found := strings.Cut(string(body), "\n"+series+" ")
	if !found {
		return -1
	}
	text, _, _ := strings.Cut(rest, "\n")
	value, err := strconv.ParseFloat(text, 64)
	w.check(err)
	return value
}

// kill ends a node at once. Its disk keeps what was synced and some of the rest.
func (s *server) kill() {
	dead, rng := s.node, s.site.rng
	if dead == nil {
		return
	}
	s.node = nil
	s.killed.Store(true)
	s.host.Crash()
	s.links.Lock()
	s.disk = s.disk.CrashClone(storage.CrashCloneCfg{UnsyncedDataPercent: rng.IntN(101), RNG: rng})
	s.links.Unlock()
	s.site.dying.Go(func() error {
		_ = dead.Close(context.Background()) // it cannot stop in good order
		if supervisor := dead.Broker().Cluster().Supervisor(); supervisor.TakePanics() > 0 {
			return fmt.Errorf("a service of %s panicked: %v", s.name, supervisor.Conditions())
		}
		return nil
	})
}
