package nodeapi

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	grpcpeer "google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/host/tracing"
	"github.com/runnel-io/runnel/internal/lib/planted"
	nodev1 "github.com/runnel-io/runnel/proto/node/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// Conns are the connections with other nodes.
type Conns func(node string) (grpc.ClientConnInterface, error)

// Peers reaches the brokers of other nodes over their connections. It must be
// closed before these are.
type Peers struct {
	conns Conns

	mu     sync.Mutex
	peers  map[string]*peer
	closed bool
	// retired are the peers whose connection has been replaced, with the timers that close them.
	retired map[*peer]*time.Timer
}

// retireAfter lets the puts in flight finish when calls move from a relay back to the direct connection.
const retireAfter = 10 * time.Second

// NewPeers makes Peers.
func NewPeers(conns Conns) *Peers {
	return &Peers{conns: conns, peers: map[string]*peer{}, retired: map[*peer]*time.Timer{}}
}

// Peer is the broker of a node.
func (p *Peers) Peer(node string) broker.Peer {
	conn, err := p.conns(node)
	if err != nil {
		return unreachable{stream.Wrap(stream.CodeUnavailable, err, "node "+node+" is unreachable")}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return unreachable{stream.Errorf(stream.CodeUnavailable, "the node is shutting down")}
	}
	if old := p.peers[node]; old != nil {
		if old.conn == conn {
			return old
		}
		p.retire(old) // its address or its route has changed
	}
	puts, err := client.Over(coded{conn}, client.WithRetry(client.RetryPolicy{Attempts: 1, Base: time.Millisecond, Max: time.Millisecond}))
	if err != nil {
		return unreachable{stream.Wrap(stream.CodeInternal, err, "connect to node "+node)}
	}
	made := &peer{node: node, conn: conn, calls: nodev1.NewBrokerServiceClient(coded{conn}), puts: puts}
	made.polls = newPoller(nodev1.NewPollServiceClient(coded{conn}))
	p.peers[node] = made
	return made
}

// retire closes a peer later. The caller holds p.mu.
func (p *Peers) retire(old *peer) {
	delete(p.peers, old.node)
	p.retired[old] = time.AfterFunc(retireAfter, func() {
		_ = old.close() // it owns no connection, so it cannot fail
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.retired, old)
	})
}

// Close ends what is under way.
func (p *Peers) Close() error {
	p.mu.Lock()
	p.closed = true
	all := slices.Collect(maps.Values(p.peers))
	for old, timer := range p.retired {
		timer.Stop()
		all = append(all, old)
	}
	p.mu.Unlock() // first, because closing a peer waits for its goroutines
	var errs []error
	for _, one := range all {
		errs = append(errs, one.close())
	}
	return errors.Join(errs...)
}

// coded makes every call use the codec that copies no records.
type coded struct{ grpc.ClientConnInterface }

func (c coded) Invoke(ctx context.Context, method string, args, reply any, opts ...grpc.CallOption) error {
	return c.ClientConnInterface.Invoke(ctx, method, args, reply, append(opts, grpc.ForceCodecV2(wire.Codec()))...)
}

func (c coded) NewStream(ctx context.Context, desc *grpc.StreamDesc, method string, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	return c.ClientConnInterface.NewStream(ctx, desc, method, append(opts, grpc.ForceCodecV2(wire.Codec()))...)
}

// peer is the broker of one node.
type peer struct {
	node  string
	conn  grpc.ClientConnInterface
	calls nodev1.BrokerServiceClient
	puts  *client.Client
	polls *poller
}

func (p *peer) close() error {
	p.polls.close()
	return p.puts.Close()
}

func (p *peer) Call(ctx context.Context, method string, request []byte) ([]byte, error) {
	var there grpcpeer.Peer // stays empty if nothing was sent
	resp, err := p.calls.Call(ctx, &nodev1.CallRequest{Method: method, Body: request}, grpc.Peer(&there))
	if err != nil {
		return nil, outcome(err, there.Addr != nil)
	}
	return resp.GetBody(), nil
}

// outcome is what a call has failed with. If it was sent and no answer of the
// other node came, it may have been done.
func outcome(err error, sent bool) error {
	mapped := wire.FromStatus(err)
	st, _ := status.FromError(err)
	if sent && len(st.Details()) == 0 && stream.CodeOf(mapped) == stream.CodeUnavailable {
		return stream.Wrap(stream.CodeUnknownOutcome, mapped, "the node's response was lost")
	}
	return fromPeer(err)
}

// fromPeer converts the status of a call to another node. A status with details is that broker's
// answer to the request, so a denial in it is meant for the client. The check of this node's
// membership adds no details.
func fromPeer(err error) error {
	if len(status.Convert(err).Details()) > 0 {
		return wire.FromStatus(err)
	}
	return admitted(wire.FromStatus(err))
}

// Put stores records. Single ones share messages with those of other callers.
func (p *peer) Put(ctx context.Context, name string, records []broker.PutRecord) ([]broker.PutResult, error) {
	ctx = traced(ctx)
	if len(records) == 1 {
		seq, err := p.puts.Put(ctx, name, record(&records[0]))
		return []broker.PutResult{{Shard: seq.Shard, Sequence: seq, Err: admitted(err)}}, nil
	}
	answers, err := p.puts.PutBatch(ctx, name, clientRecords(records))
	return putResults(answers, len(records), err)
}

func (p *peer) PutOnce(ctx context.Context, name string, once stream.Once, records []broker.PutRecord) ([]broker.PutResult, error) {
	answers, err := p.puts.PutOnce(traced(ctx), name, once, clientRecords(records))
	return putResults(answers, len(records), err)
}

// traced has the other node go on with the trace of ctx.
func traced(ctx context.Context) context.Context {
	if h := tracing.Header(ctx); h != "" {
		return metadata.AppendToOutgoingContext(ctx, tracing.Parent, h)
	}
	return ctx
}

func clientRecords(records []broker.PutRecord) []client.Record {
	batch := make([]client.Record, len(records))
	for i := range records {
		batch[i] = record(&records[i])
	}
	return batch
}

// putResults are the answers to so many records; without them err is that of the call.
func putResults(answers []client.PutResult, records int, err error) ([]broker.PutResult, error) {
	if len(answers) != records {
		return nil, admitted(err)
	}
	results := make([]broker.PutResult, records)
	for i, a := range answers {
		results[i] = broker.PutResult{Shard: a.Sequence.Shard, Sequence: a.Sequence, Err: admitted(a.Err)}
	}
	return results, nil
}

// admitted is err for a client, who is not the one that the other node did not let
// in: it may not have heard yet that this node is a member. Nothing was done.
func admitted(err error) error {
	if planted.On(planted.RelayRepeats) && stream.CodeOf(err) == stream.CodeUnknownOutcome {
		return stream.Errorf(stream.CodeUnavailable, "%v", err)
	}
	if stream.CodeOf(err) == stream.CodeAccessDenied {
		return stream.Wrap(stream.CodeUnavailable, err, "the other node rejected this node's request; it may not know yet that this node is a member")
	}
	return err
}

func record(r *broker.PutRecord) client.Record {
	return client.Record{PartitionKey: r.PartitionKey, ExplicitHashKey: r.ExplicitHashKey, Data: r.Data}
}

func (p *peer) Read(ctx context.Context, req broker.ReadRequest) (part broker.Part, err error) {
	if isPoll(&req) {
		if part, done, err := p.polls.read(ctx, &req); done {
			return part, err
		}
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answers, err := p.calls.Read(ctx, sealRequest(req))
	if err != nil {
		return part, fromPeer(err)
	}
	parse := stream.ParseBlock
	if req.AcceptCompressed {
		parse = stream.ParseCompressedBlock
	}
	var header partHeader
	for first := true; ; first = false {
		m, err := answers.Recv()
		if errors.Is(err, io.EOF) && !first {
			return part, nil
		}
		if err != nil {
			return broker.Part{}, fromPeer(err)
		}
		if first {
			if err := json.Unmarshal(m.GetPart(), &header); err != nil {
				return broker.Part{}, stream.Wrap(stream.CodeInternal, err, "decode the response from node "+p.node)
			}
			part = header.Part
		}
		for _, b := range m.GetBlocks() {
			block, err := parse(b.GetBlock())
			if err != nil {
				return broker.Part{}, stream.Wrap(stream.CodeInternal, err, "a block was corrupted in transit from node "+p.node)
			}
			part.Blocks = append(part.Blocks, broker.ReadBlock{
				Block: block, First: stream.Position(b.GetFirst()), Last: stream.Position(b.GetLast()), Origins: header.Origins[len(part.Blocks)],
			})
		}
	}
}

// unreachable is a node that is not known, or not any more.
type unreachable struct{ err *stream.Error }

func (u unreachable) Call(context.Context, string, []byte) ([]byte, error) { return nil, u.err }

func (u unreachable) Put(context.Context, string, []broker.PutRecord) ([]broker.PutResult, error) {
	return nil, u.err
}

func (u unreachable) PutOnce(context.Context, string, stream.Once, []broker.PutRecord) ([]broker.PutResult, error) {
	return nil, u.err
}

func (u unreachable) Read(context.Context, broker.ReadRequest) (broker.Part, error) {
	return broker.Part{}, u.err
}
