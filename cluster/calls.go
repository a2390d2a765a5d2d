package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/runnel-io/runnel/stream"
)

// Peers carries calls to the other nodes.
type Peers interface {
	// Call has a node run Cluster.Serve. Errors are *stream.Error: CodeUnavailable means that the
	// call had no effect, and CodeUnknownOutcome that it may have had one.
	Call(ctx context.Context, node, name string, request []byte) (response []byte, err error)
}

// Call declares a call between nodes. Requests and responses travel as JSON, so Name and the JSON
// names of all fields are wire format; see docs/internals/formats/peer.md.
type Call[Req, Resp any] struct {
	Name string
	// Idempotent marks a call that is safe to repeat. A lost response is then reported as
	// CodeUnavailable, which AtLeader retries, instead of CodeUnknownOutcome.
	Idempotent bool
}

// Empty is the request or response of a call that has none.
type Empty struct{}

// Raw is a response that is sent as it is, without JSON encoding.
type Raw []byte

// CallInfo describes a registered call.
type CallInfo struct {
	Name              string
	Request, Response reflect.Type
}

type handler struct {
	info  CallInfo
	typed any // func(context.Context, Req) (Resp, error)
	serve func(ctx context.Context, request []byte) (any, error)
}

// Handle registers f to serve a call on this node. It panics after Open, or if the name is taken.
func Handle[Req, Resp any](c *Cluster, call Call[Req, Resp], f func(context.Context, Req) (Resp, error)) {
	serve := func(ctx context.Context, request []byte) (any, error) {
		var req Req
		if err := decodeRequest(request, &req); err != nil {
			return nil, err
		}
		return f(ctx, req)
	}
	c.register(handler{CallInfo{call.Name, reflect.TypeFor[Req](), reflect.TypeFor[Resp]()}, f, serve})
}

func (c *Cluster) register(h handler) {
	c.checkNotOpened("call " + h.info.Name)
	if _, taken := c.handlers[h.info.Name]; taken {
		panic("cluster: call " + h.info.Name + " is registered twice")
	}
	c.handlers[h.info.Name] = h
}

func decodeRequest(request []byte, req any) error {
	if err := json.Unmarshal(request, req); err != nil {
		return stream.Wrap(stream.CodeInvalidArgument, err, "decode the request")
	}
	return nil
}

func encodeResponse(resp any) ([]byte, error) {
	if raw, ok := resp.(Raw); ok {
		return raw, nil
	}
	response, err := json.Marshal(resp)
	if err != nil {
		return nil, stream.Wrap(stream.CodeInternal, err, "encode the response")
	}
	return response, nil
}

// Calls lists the registered calls by name.
func (c *Cluster) Calls() []CallInfo {
	var calls []CallInfo
	for _, name := range slices.Sorted(maps.Keys(c.handlers)) {
		calls = append(calls, c.handlers[name].info)
	}
	return calls
}

// Serve runs a call that another node has sent.
func (c *Cluster) Serve(ctx context.Context, name string, request []byte) ([]byte, error) {
	if c.ctx.Err() != nil {
		return nil, ErrStopping
	}
	h, ok := c.handlers[name]
	if !ok {
		return nil, errUnknownCall(name)
	}
	resp, err := h.serve(ctx, request)
	if err != nil {
		return nil, err
	}
	return encodeResponse(resp)
}

func errUnknownCall(name string) error {
	return stream.Errorf(stream.CodeInvalidArgument, "unknown peer call %q: this node may be running an older version", name)
}

// AtLeader runs a call on the leader of a group. It retries for up to LeaderTimeout while the
// group has no leader or the call fails with CodeUnavailable.
func AtLeader[Req, Resp any](ctx context.Context, c *Cluster, group uint32, call Call[Req, Resp], req Req) (resp Resp, err error) {
	err = c.WithLeader(ctx, group, func(ctx context.Context, node string) (err error) {
		resp, err = AtNode(ctx, c, node, call, req)
		return err
	})
	return resp, err
}

// AtLeaderUntilStale is AtLeader with the retries of WithLeaderUntilStale.
func AtLeaderUntilStale[Req, Resp any](ctx context.Context, c *Cluster, group uint32, call Call[Req, Resp], req Req) (resp Resp, err error) {
	err = c.WithLeaderUntilStale(ctx, group, func(ctx context.Context, node string) (err error) {
		resp, err = AtNode(ctx, c, node, call, req)
		return err
	})
	return resp, err
}

// AtNode runs a call on a node, once. If node is empty or this node's ID, the handler is called
// directly and nothing is encoded.
func AtNode[Req, Resp any](ctx context.Context, c *Cluster, node string, call Call[Req, Resp], req Req) (resp Resp, err error) {
	if node == "" || node == c.NodeID() {
		f, ok := c.handlers[call.Name].typed.(func(context.Context, Req) (Resp, error))
		if !ok {
			return resp, errUnknownCall(call.Name)
		}
		return f(ctx, req)
	}
	remote := new(Resp) // a pointer to resp would make local calls allocate too
	err = c.atPeer(ctx, node, call.Name, call.Idempotent, req, remote)
	return *remote, err
}

// atPeer is not generic, so that the binary has one copy of it for all calls.
func (c *Cluster) atPeer(ctx context.Context, node, name string, idempotent bool, req, resp any) error {
	if c.Standalone() {
		return stream.Errorf(stream.CodeUnavailable, "node %s is unreachable: this node has no peers", node)
	}
	request, err := json.Marshal(req)
	if err != nil {
		return fmt.Errorf("encode a request: %w", err)
	}
	response, err := c.deps.Peers.Call(ctx, node, name, request)
	if idempotent && stream.CodeOf(err) == stream.CodeUnknownOutcome {
		err = stream.Wrap(stream.CodeUnavailable, err, "node "+node+" is unreachable")
	}
	if err != nil {
		return err
	}
	if raw, ok := resp.(*Raw); ok {
		*raw = response
	} else if err := json.Unmarshal(response, resp); err != nil {
		return stream.Wrap(stream.CodeInternal, err, "decode the response from node "+node)
	}
	return nil
}
