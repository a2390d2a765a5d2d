package transport

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc"

	nodev1 "github.com/runnel-io/runnel/proto/node/v1"
)

// Config is what a Transport needs.
type Config struct {
	// Node is this node's id.
	Node string
	// Conn is the connection to a node. It must not wait for the network.
	Conn func(node string) (grpc.ClientConnInterface, error)
	// Spool takes the whole stream of a snapshot for a group and returns the short
	// text that Raft is given in its place. It must return soon after ctx ends. Nil:
	// this node takes no snapshots.
	Spool func(ctx context.Context, group uint32, data io.Reader) (io.ReadCloser, error)
	// Offer tells what the sender of a snapshot for a group may leave out, in a few
	// bytes. There they are given to the data's method Offered, if it has one, before
	// any is read. It may be nil.
	Offer func(group uint32) []byte
	// Logger may be nil.
	Logger *slog.Logger
	// SnapshotBytesPerSecond bounds how fast this node sends snapshots; 0 is 64 MiB/s.
	SnapshotBytesPerSecond int
}

const (
	controlPatience = time.Second
	// An append may wait this long, and longer by its size over dataRate: a large
	// entry passes over a slow line, too.
	dataPatience = 10 * time.Second
	dataRate     = 1 << 20

	// maxFrame is how much of a message goes before another group has its turn.
	maxFrame = 256 << 10
	// maxInbound bounds what of one group is under way to this node: being put
	// together, or waiting for the group. One message can be no larger.
	maxInbound = 32 << 20
	// maxWaiting bounds how many messages of one group on one stream wait.
	maxWaiting = 16

	snapshotRate = 64 << 20
)

// class tells the two streams to a peer apart.
type class int

const (
	control class = iota
	data
)

func (c class) String() string { return [...]string{"control", "data"}[c] }

var (
	errClosed      = errors.New("the node's transport is closed")
	errGroupClosed = errors.New("the group is closed")
	errTimeout     = errors.New("timed out waiting for a response")
)

// Transport is a node's end of all Raft traffic.
type Transport struct {
	nodev1.UnimplementedRaftServiceServer
	cfg Config

	ctx  context.Context // ends with Close
	stop context.CancelFunc
	work sync.WaitGroup // all goroutines of the transport

	mu     sync.Mutex
	closed bool
	groups map[uint32]*group
	links  map[linkKey]*link
	quotas map[uint32]*quota
	// incoming is the snapshot that is received, or was last.
	incoming *download

	sending   chan struct{} // holds the one snapshot that is sent
	receiving chan struct{} // holds the one that is received
}

type linkKey struct {
	node  string
	class class
}

// New makes a transport that is connected with nobody yet.
func New(cfg Config) *Transport {
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	if cfg.SnapshotBytesPerSecond == 0 {
		cfg.SnapshotBytesPerSecond = snapshotRate
	}
	t := &Transport{
		cfg:    cfg,
		groups: map[uint32]*group{}, links: map[linkKey]*link{}, quotas: map[uint32]*quota{},
		sending: make(chan struct{}, 1), receiving: make(chan struct{}, 1),
	}
	t.ctx, t.stop = context.WithCancel(context.Background())
	return t
}

// Register makes the node answer others. Their streams last until Close: it
// comes before the server is stopped gracefully.
func (t *Transport) Register(s grpc.ServiceRegistrar) { nodev1.RegisterRaftServiceServer(s, t) }

// Group is one group's way to itself on other nodes. It can be had again after
// it is closed.
func (t *Transport) Group(id uint32) (raft.Transport, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return nil, errClosed
	}
	if t.groups[id] != nil {
		return nil, fmt.Errorf("the transport of group %d is already open", id)
	}
	g := &group{t: t, id: id, consumer: make(chan raft.RPC)}
	g.ctx, g.close = context.WithCancel(t.ctx)
	t.groups[id] = g
	return g, nil
}

// openGroup is a group that is open on this node, or nil.
func (t *Transport) openGroup(id uint32) *group {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.groups[id]
}

func (t *Transport) forget(g *group) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.groups[g.id] == g {
		delete(t.groups, g.id)
	}
}

func (t *Transport) link(node string, c class) *link {
	t.mu.Lock()
	defer t.mu.Unlock()
	k := linkKey{node, c}
	l := t.links[k]
	if l == nil {
		l = &link{t: t, linkKey: k}
		t.links[k] = l
	}
	return l
}

func (t *Transport) quota(group uint32) *quota {
	t.mu.Lock()
	defer t.mu.Unlock()
	q := t.quotas[group]
	if q == nil {
		q = &quota{}
		t.quotas[group] = q
	}
	return q
}

// begin counts work that Close waits for. It is refused after Close.
func (t *Transport) begin() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return errClosed
	}
	t.work.Add(1)
	return nil
}

// Close ends all calls and closes all groups.
func (t *Transport) Close() error {
	t.mu.Lock()
	t.closed = true
	clear(t.groups)
	t.mu.Unlock()
	t.stop()
	t.work.Wait()
	return nil
}
