package broker

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/broker/coalesce"
	"github.com/runnel-io/runnel/internal/core/invocation"
	"github.com/runnel-io/runnel/internal/core/tier"
	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/internal/testkit/blockmix"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/raftlog/simnet"
	"github.com/runnel-io/runnel/raftlog/snapshot"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/faultfs"
	"github.com/runnel-io/runnel/stream"
)

// simNode is a node with its disk and its clock; simLife is a process on it.
type simNode struct {
	links  sync.Mutex // held while its disk links or is cloned
	w      *simWorld
	id     string
	founds bool
	disk   *storage.MemFS
	lost   atomic.Bool // with its disk, for ever
	clock  clock
	misled atomic.Bool // it has looked at its clock
	life   atomic.Pointer[simLife]
}

type simLife struct {
	node   *simNode
	net    *simnet.Node
	store  *storage.Store
	host   *raftlog.Host
	tier   *tier.Client           // may be nil
	broker atomic.Pointer[Broker] // nil until it is open
	ops    atomic.Int64           // of the disk, until something happens amid one
	amid   atomic.Pointer[func()]
	puts   atomic.Int32 // that clients wait for
	dead   atomic.Bool  // what it says from now on is heard by nobody
	spools sync.Map     // by group: whether the last snapshot that came was whole
}

func (n *simNode) now() time.Time {
	n.misled.Store(true)
	return n.clock.Now().Add(time.Duration(n.w.slept.Load()))
}

var simCluster = [16]byte{1}

// simPacking differs from node to node, so that with its leader a group begins to pack and ends.
var simPacking = []coalesce.Packing{{Many: 1, Enough: 1}, {Many: 2, Enough: 8}, coalesce.DefaultPacking}

// start begins a life.
func (n *simNode) start(ctx context.Context) error {
	v := &simLife{node: n, net: n.w.net.Node(n.id)}
	n.life.Store(v)
	fs := faultfs.Hook(n.w.disk(faultfs.LinkUnder(n.disk, &n.links)), func(string) error { v.operate(); return nil })
	var err error
	v.store, err = storage.Open(storage.Config{Dir: "data", FS: fs, MemtableBytes: 512 << 10, BlockCacheBytes: 1 << 20, OnFatal: v.broken, Fault: v.passes})
	if err != nil {
		return err
	}
	v.host, err = raftlog.NewHost(raftlog.Config{
		NodeID: n.id, Store: v.store, FS: fs, Transport: v.net, OnFatal: v.broken, Truncation: n.w.truncation,
		Logger:       n.w.logger.With("node", n.id[15:]),
		OnQuarantine: v.brokenIn,
		// All replicas are sound: none may find that what it has does not fit.
		Observe: raftlog.Observe{Unfit: v.brokenIn},
	})
	if err != nil {
		return err
	}
	v.net.Spool, v.net.Offer = v.spool, v.host.Offer
	var localBytes int64
	v.tier, localBytes = n.w.tier.connect(n)
	b, err := Open(ctx, Config{
		NodeID: n.id, Cluster: simCluster, Found: n.founds, Expect: simVoters, DataGroups: 2, Supports: n.w.upgrade.supports,
		Now: n.now, elapsed: func() time.Duration { return n.w.now().Sub(n.w.begun) }, trusted: func() bool { return true },
		trimEvery: time.Second, cleanupEvery: 5 * time.Second, TierLocalBytes: localBytes, fault: n.w.stallMove,
		TailCacheBytes: 1 << 20, Packing: simPacking[int(n.id[15])%len(simPacking)],
	}, Deps{Store: v.store, Host: v.host, Keys: n.w.keys, Tier: v.tier, Peers: simPeers{v}, OnCorrupt: v.brokenIn, Logger: n.w.logger.With("node", n.id[15:])})
	if err != nil {
		return err
	}
	n.w.register.mu.Lock()
	n.w.register.brokers = append(n.w.register.brokers, b)
	n.w.register.mu.Unlock()
	v.broker.Store(b)
	return nil
}

// spool takes a snapshot, and notes whether it was whole.
func (v *simLife) spool(ctx context.Context, group uint32, data io.Reader) (io.ReadCloser, error) {
	r, err := v.host.Spool(ctx, group, data)
	if s, ok := r.(*snapshot.Spool); ok {
		v.spools.Store(group, s.Whole())
	}
	return r, err
}

// passes counts the snapshots that were installed around closed segments.
func (v *simLife) passes(at fault.Point, group uint32) {
	v.node.w.tier.passes(v, at)
	if at != fault.InstallRestored {
		return
	}
	if whole, _ := v.spools.Load(group); whole == false {
		v.node.w.partial.Add(1)
	}
}

// broken is told of what must not happen to a node that lives.
func (v *simLife) broken(reason error) {
	if !v.dead.Load() {
		v.node.w.register.fail("%s is broken: %v", v.node.id, reason)
	}
}

func (v *simLife) brokenIn(_ raftlog.GroupID, reason error) { v.broken(reason) }

// operate is called before each operation of the disk.
func (v *simLife) operate() {
	if v.ops.Add(-1) == 0 {
		if f := v.amid.Load(); f != nil {
			(*f)()
		}
	}
}

// end closes what is left of a life.
func (v *simLife) end() {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	var errs []error
	if b := v.broker.Load(); b != nil {
		errs = append(errs, b.Close(ctx))
	}
	if v.tier != nil {
		v.tier.Close()
	}
	if v.host != nil {
		errs = append(errs, v.host.Close(context.Background()))
	}
	if v.store != nil {
		errs = append(errs, v.store.Close())
	}
	if err := errors.Join(errs...); err != nil {
		v.broken(err)
	}
}

// simPeers reaches the brokers of other nodes over the simulated network.
type simPeers struct{ v *simLife }

func (p simPeers) Peer(node string) Peer { return simPeer{p.v, node} }

type simPeer struct {
	v  *simLife
	to string
}

// do has something done by the other node. begun tells whether it may have been,
// though do fails.
func (p simPeer) do(ctx context.Context, f func(ctx context.Context, b Local) error) (begun bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	deadline, _ := ctx.Deadline()
	var there atomic.Bool
	err = p.v.net.Call(ctx, p.to, func(life context.Context) error {
		there.Store(true)
		other := p.v.node.w.node(p.to).life.Load()
		b := other.broker.Load()
		if b == nil {
			return stream.Errorf(stream.CodeUnavailable, "node %s is starting", p.to)
		}
		ctx, cancel := context.WithDeadline(life, deadline)
		defer cancel()
		return f(ctx, b.Local())
	})
	return there.Load() || ctx.Err() != nil, err
}

// lost is what a failure of the network means to a caller.
func lost(begun bool, err error) error {
	var known *stream.Error
	switch {
	case err == nil || errors.As(err, &known):
		return err
	case begun:
		return stream.Wrap(stream.CodeUnknownOutcome, err, "the connection was lost")
	}
	return stream.Wrap(stream.CodeUnavailable, err, "the node can not be reached")
}

func (p simPeer) Put(ctx context.Context, name string, records []PutRecord) ([]PutResult, error) {
	call := invocation.CallFrom(ctx)
	return p.put(ctx, records, func(ctx context.Context, b Local, own []PutRecord) ([]PutResult, error) {
		return b.Put(invocation.WithCall(ctx, call), name, own)
	})
}

func (p simPeer) PutOnce(ctx context.Context, name string, once stream.Once, records []PutRecord) ([]PutResult, error) {
	return p.put(ctx, records, func(ctx context.Context, b Local, own []PutRecord) ([]PutResult, error) {
		return b.PutOnce(ctx, name, once, own)
	})
}

func (p simPeer) put(ctx context.Context, records []PutRecord, put func(ctx context.Context, b Local, own []PutRecord) ([]PutResult, error)) ([]PutResult, error) {
	own := make([]PutRecord, len(records)) // the caller's may change after it has given up
	for i, r := range records {
		own[i] = r
		own[i].Data = slices.Clone(r.Data)
		if r.ExplicitHashKey != nil {
			own[i].ExplicitHashKey = new(*r.ExplicitHashKey)
		}
	}
	results := new([]PutResult)
	begun, err := p.do(ctx, func(ctx context.Context, b Local) (err error) {
		*results, err = put(ctx, b, own)
		return err
	})
	if err != nil {
		return nil, lost(begun, err)
	}
	return *results, nil
}

func (p simPeer) Read(ctx context.Context, req ReadRequest) (Part, error) {
	part := new(Part)
	_, err := p.do(ctx, func(ctx context.Context, b Local) (err error) {
		*part, err = b.Read(ctx, req)
		return err
	})
	if err != nil {
		return Part{}, lost(false, err)
	}
	return *part, nil
}

func (p simPeer) Call(ctx context.Context, method string, request []byte) ([]byte, error) {
	own, response := slices.Clone(request), new([]byte)
	begun, err := p.do(ctx, func(ctx context.Context, b Local) (err error) {
		*response, err = b.Call(ctx, method, own)
		return err
	})
	if err != nil {
		return nil, lost(begun, err)
	}
	return *response, nil
}

// simSharedText ends every record, so that dependent blocks need the bytes of their dictionaries.
var simSharedText = testenv.Noise("shared", 150)

// payload is what a numbered record of a stream holds.
func payload(name string, number uint64) []byte {
	rng := rand.New(rand.NewPCG(number, 7))
	size := 8 + rng.IntN(150)
	switch {
	case number%128 == 0 && name == simWide, number%1024 == 0:
		size += blockmix.VectorBytes
	case rng.IntN(8) == 0:
		size += blockmix.RecordBytes
	}
	data := bytes.Repeat(binary.LittleEndian.AppendUint64(nil, number), size/8+1)[:size]
	return append(data, simSharedText[:rng.IntN(len(simSharedText))]...)
}

// notReady returns why a node of a cluster does not serve, without waiting.
func notReady(b *Broker) error {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	return b.Ready(ended)
}

func voters(members []raftlog.Member) int {
	return len(slices.DeleteFunc(slices.Clone(members), func(m raftlog.Member) bool { return !m.Voter }))
}
