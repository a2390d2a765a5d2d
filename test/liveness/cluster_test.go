package liveness

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/faultfs"
	"github.com/runnel-io/runnel/stream"
)

const (
	adminPort = 7071
	peerPort  = 7072

	diskBytes     = 100 << 30
	slowSync      = 150 * time.Millisecond
	slowLinkDelay = 60 * time.Millisecond
)

// cluster is whole nodes on a network in memory.
type cluster struct {
	fabric  *testnet.Fabric
	servers []*server
	admin   *http.Client // no fault cuts its links
	bucket  bucket
	logger  *slog.Logger
	log     strings.Builder // read it only after close
}

type server struct {
	*node.Node
	host     *testnet.Host
	disk     *faultfs.Sized
	slowDisk atomic.Bool
}

// bucket is the destination of the delivery stream.
type bucket struct {
	mu      sync.Mutex
	records map[string]bool
}

func (b *bucket) Put(_ context.Context, o destination.Object) error {
	var content strings.Builder
	if err := o.Write(&content); err != nil {
		return err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for record := range strings.Lines(content.String()) {
		b.records[record] = true
	}
	return nil
}

func (b *bucket) has(record string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.records[record]
}

// form starts the nodes and waits until they are ready. The caller must call close even if it fails.
func (c *cluster) form(size int) error {
	c.fabric, c.bucket.records = testnet.NewFabric(time.Millisecond), map[string]bool{}
	c.logger = slog.New(slog.NewTextHandler(&c.log, nil))
	observer := c.fabric.AddHost()
	c.admin = &http.Client{Transport: &http.Transport{
		DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) { return observer.Dial(ctx, addr) },
	}}
	for range size {
		c.servers = append(c.servers, &server{host: c.fabric.AddHost()})
	}
	errs := make([]error, size)
	var all sync.WaitGroup
	for i := range c.servers {
		all.Go(func() { errs[i] = c.start(i) })
	}
	all.Wait()
	return errors.Join(errs...)
}

func (c *cluster) start(i int) error {
	s, boot := c.servers[i], time.Now().Add(-time.Hour) // an elapsed time of 0 means "never"
	admin, adminErr := s.host.Listen(adminPort)
	peer, peerErr := s.host.Listen(peerPort)
	if err := errors.Join(adminErr, peerErr); err != nil {
		return err
	}
	s.disk = &faultfs.Sized{TotalBytes: diskBytes, FS: faultfs.Hook(storage.NewCrashableMem(), func(path string) error {
		if s.slowDisk.Load() && strings.Contains(path, "journal") {
			time.Sleep(slowSync / 2) // a commit writes and then syncs
		}
		return nil
	})}
	cfg := node.Config{
		DataDir: "data", FS: s.disk, Expect: len(c.servers), Admin: admin, Peer: peer, Dial: s.host.Dial, Logger: c.logger.With("at", i),
		Broker: broker.Config{DataGroups: len(c.servers), Advertised: broker.Addresses{Peer: s.host.Addr(peerPort)}}.
			WithClock(nil, func() time.Duration { return time.Since(boot) }),
	}
	cfg.Delivery.Buckets = func(string, string) (destination.Store, error) { return &c.bucket, nil }
	for _, other := range c.servers {
		cfg.Join = append(cfg.Join, other.host.Addr(peerPort))
	}
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
	defer cancel()
	started, err := node.Start(ctx, cfg)
	if err != nil {
		return fmt.Errorf("start node %d: %w", i, err)
	}
	s.Node = started
	c.logger.Info("simulation: started", "at", i, "id", s.ID())
	return s.Ready(ctx)
}

// apply replaces the faults with those of a pattern.
func (c *cluster) apply(p pattern) {
	c.logger.Info("simulation: " + p.String())
	c.fabric.Heal()
	for _, link := range p.pairs() {
		c.fabric.Set(c.servers[link[0]].host, c.servers[link[1]].host, p.links[link])
	}
	for i, s := range c.servers {
		s.slowDisk.Store(slices.Contains(p.slowDisks, i))
		s.host.SetDelay(0)
		if slices.Contains(p.slowLinks, i) {
			s.host.SetDelay(slowLinkDelay)
		}
		s.disk.UsedBytes.Store(0)
		if slices.Contains(p.full, i) {
			s.disk.UsedBytes.Store(diskBytes - diskBytes/25) // within the reserve
		}
	}
}

func (c *cluster) close() error {
	c.fabric.Heal()
	c.admin.CloseIdleConnections()
	errs := make([]error, len(c.servers))
	var all sync.WaitGroup
	for i, s := range c.servers {
		s.slowDisk.Store(false)
		if s.Node != nil {
			all.Go(func() { errs[i] = s.Close(context.Background()) })
		}
	}
	all.Wait()
	time.Sleep(10 * time.Minute) // some goroutines outlive their connections until a timer fires
	return errors.Join(errs...)
}

// unready returns the response of a node's /readyz, or "" if the node is ready.
func (c *cluster) unready(i int) string {
	response, err := c.admin.Get("http://" + c.servers[i].host.Addr(adminPort) + "/readyz")
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode == http.StatusOK {
		return ""
	}
	return fmt.Sprintf("%d %s", response.StatusCode, body)
}

// alarms returns the messages of a node's conditions of one kind.
func (s *server) alarms(kind health.Kind) (messages []string) {
	for _, condition := range s.Broker().Cluster().Health().Conditions() {
		if condition.Kind == kind {
			messages = append(messages, condition.Message)
		}
	}
	return messages
}

// findsLeader reports whether a node would send a call for a group to its leader, and has a route to it.
// The leader is looked up at each attempt, because the controller may be balancing the leaders.
func (c *cluster) findsLeader(ctx context.Context, p pattern, from int, group uint32) bool {
	s := c.servers[from]
	err := s.Broker().Cluster().WithLeader(ctx, group, func(_ context.Context, node string) error {
		if leader, ok := c.leaders()[group]; !ok || leader != c.index(cmp.Or(node, s.ID())) || !p.reaches(from, leader) {
			return stream.Errorf(stream.CodeUnavailable, "node %s does not lead, or cannot be reached", node)
		}
		return nil
	})
	return err == nil
}

func (c *cluster) index(id string) int {
	return slices.IndexFunc(c.servers, func(s *server) bool { return s.ID() == id })
}

// leaders returns the node that leads each group, by the nodes' own belief.
func (c *cluster) leaders() map[uint32]int {
	found := map[uint32]int{}
	for i, s := range c.servers {
		kernel := s.Broker().Cluster()
		for group := range kernel.Metadata().Founded() + 1 {
			if kernel.Raft(group) != nil && kernel.KnownLeader(group) == s.ID() {
				found[group] = i
			}
		}
	}
	return found
}
