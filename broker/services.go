package broker

import (
	"context"
	"encoding/json"

	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/stream"
)

// serviceCall carries a call between the services of two nodes. Services are created after the
// cluster has opened, which is too late for cluster.Handle.
type serviceCall struct {
	Name    string `json:"Name"`
	Request []byte `json:"Request"`
}

type serviceHandler func(context.Context, []byte) ([]byte, error)

var callService = cluster.Call[serviceCall, cluster.Raw]{Name: "service.call", Idempotent: true}

// ServiceCall names an idempotent call between the services of two nodes. Requests and responses
// travel as JSON; see docs/internals/formats/peer.md.
type ServiceCall[Req, Resp any] string

// Handle makes f serve the call on this node. Until then, the call fails with CodeUnavailable.
func (c ServiceCall[Req, Resp]) Handle(b *Broker, f func(context.Context, Req) (Resp, error)) {
	b.services.Store(string(c), serviceHandler(func(ctx context.Context, request []byte) ([]byte, error) {
		var req Req
		if err := json.Unmarshal(request, &req); err != nil {
			return nil, stream.Wrap(stream.CodeInvalidArgument, err, "decode the request of "+string(c))
		}
		resp, err := f(ctx, req)
		if err != nil {
			return nil, err
		}
		return json.Marshal(resp)
	}))
}

// At runs the call once on a node, or on this node if node is "".
func (c ServiceCall[Req, Resp]) At(ctx context.Context, b *Broker, node string, req Req) (resp Resp, err error) {
	return c.run(req, func(call serviceCall) (cluster.Raw, error) {
		return cluster.AtNode(ctx, b.cluster, node, callService, call)
	})
}

// AtLeader runs the call on a group's leader, with the retries of cluster.AtLeader.
func (c ServiceCall[Req, Resp]) AtLeader(ctx context.Context, b *Broker, group uint32, req Req) (resp Resp, err error) {
	return c.run(req, func(call serviceCall) (cluster.Raw, error) {
		return cluster.AtLeader(ctx, b.cluster, group, callService, call)
	})
}

func (c ServiceCall[Req, Resp]) run(req Req, send func(serviceCall) (cluster.Raw, error)) (resp Resp, err error) {
	request, err := json.Marshal(req)
	if err != nil {
		return resp, err
	}
	response, err := send(serviceCall{string(c), request})
	if err == nil {
		err = json.Unmarshal(response, &resp)
	}
	return resp, err
}

func (b *Broker) handleService(ctx context.Context, c serviceCall) (cluster.Raw, error) {
	handler, ok := b.services.Load(c.Name)
	if !ok {
		return nil, stream.Errorf(stream.CodeUnavailable, "this node does not serve %q yet", c.Name)
	}
	return supervise.Handler(b.cluster.Supervisor().ForCall(c.Name), handler.(serviceHandler))(ctx, c.Request)
}
