package broker

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/runnel-io/runnel/stream"
)

// Peers reaches the brokers of the other nodes of the cluster.
type Peers interface {
	// Peer is the broker of a node, which need not be reachable.
	Peer(node string) Peer
}

// Peer is the broker of another node: what its Local does, a network away. All
// errors are *stream.Error; CodeUnavailable tells that nothing was done.
type Peer interface {
	// Put is Local.Put.
	Put(ctx context.Context, name string, records []PutRecord) ([]PutResult, error)
	// PutOnce is Local.PutOnce.
	PutOnce(ctx context.Context, name string, once stream.Once, records []PutRecord) ([]PutResult, error)
	// Read is Local.Read.
	Read(ctx context.Context, req ReadRequest) (Part, error)
	// Call is Local.Call: everything that is small, and the rows of a backup.
	Call(ctx context.Context, method string, request []byte) (response []byte, err error)
}

// Local does what this node can do itself, and asks no other node: what others
// forward to it. What another node leads is refused with CodeUnavailable.
type Local struct{ *Broker }

// Local is the broker as other nodes see it.
func (b *Broker) Local() Local { return Local{b} }

// method is one thing that can be called by name.
type method func(ctx context.Context, request []byte) (any, error)

// Call answers a call of another node. Requests and responses are JSON.
func (b Local) Call(ctx context.Context, name string, request []byte) ([]byte, error) {
	if b.ctx.Err() != nil {
		return nil, errStopping
	}
	m, ok := b.methods[name]
	if !ok {
		return nil, stream.Errorf(stream.CodeInvalidArgument, "unknown peer call %q: this node may be running an older version", name)
	}
	answer, err := m(ctx, request)
	if err != nil {
		return nil, err
	}
	if raw, ok := answer.(rawAnswer); ok {
		return raw, nil
	}
	response, err := json.Marshal(answer)
	if err != nil {
		return nil, stream.Wrap(stream.CodeInternal, err, "encode the response")
	}
	return response, nil
}

// asMethod makes a method of a function.
func asMethod[Q, A any](f func(context.Context, Q) (A, error)) method {
	return func(ctx context.Context, request []byte) (any, error) {
		var q Q
		if err := json.Unmarshal(request, &q); err != nil {
			return nil, stream.Wrap(stream.CodeInvalidArgument, err, "decode the request")
		}
		return f(ctx, q)
	}
}

// rawAnswer is one that is no JSON.
type rawAnswer []byte

// repeatable are the calls that are made again at once if an answer is lost: they
// change nothing, or nothing the second time.
var repeatable = map[string]bool{
	callIndex: true, callDescribe: true, callSummary: true, callStreams: true, callShards: true, callLeader: true,
	callLocate: true, callStatus: true, callCluster: true, callClock: true, callReady: true, callDo: true, callJoin: true,
	callFreeze: true, callPin: true, callSegments: true, callRows: true, callRelease: true, callMembers: true,
	callLook: true, callTraffic: true, callClaim: true, callTide: true, callWatch: true,
	callBeat: true, callConsumers: true, callGroup: true, callReset: true, callForget: true, callProgress: true, callMoveGroups: true,
}

// callPeer calls a method of another node.
func callPeer[A any](ctx context.Context, b *Broker, node, name string, request any) (answer A, err error) {
	response, err := callPeerRaw(ctx, b, node, name, request)
	if err != nil {
		return answer, err
	}
	if err := json.Unmarshal(response, &answer); err != nil {
		return answer, stream.Wrap(stream.CodeInternal, err, "decode the response from node "+node)
	}
	return answer, nil
}

// callPeerRaw calls a method of another node, and returns what it answers.
func callPeerRaw(ctx context.Context, b *Broker, node, name string, request any) ([]byte, error) {
	if b.deps.Peers == nil {
		return nil, stream.Errorf(stream.CodeUnavailable, "node %s is unreachable: this node has no peers", node)
	}
	raw, err := json.Marshal(request)
	if err != nil {
		return nil, fmt.Errorf("encode a request: %w", err)
	}
	response, err := b.deps.Peers.Peer(node).Call(ctx, name, raw)
	if repeatable[name] && stream.CodeOf(err) == stream.CodeUnknownOutcome {
		err = stream.Wrap(stream.CodeUnavailable, err, "node "+node+" is unreachable")
	}
	return response, err
}

// nothing is the answer of what has none.
type nothing struct{}
