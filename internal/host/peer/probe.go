package peer

import (
	"context"
	"encoding/json"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/runnel-io/runnel/internal/host/links"
)

const (
	probeMethod  = "/runnel.node.v1.LinkService/Probe"
	tunnelMethod = "/runnel.node.v1.LinkService/Tunnel"

	probeTimeout = time.Second
)

// linkService is written by hand because all its messages are google.protobuf.BytesValue, and generated
// code would become public API. docs/internals/formats/peer.md describes it.
var linkService = grpc.ServiceDesc{
	ServiceName: "runnel.node.v1.LinkService",
	HandlerType: (*any)(nil),
	Methods: []grpc.MethodDesc{{
		MethodName: "Probe",
		Handler: func(server any, ctx context.Context, decode func(any) error, admit grpc.UnaryServerInterceptor) (any, error) {
			request := new(wrapperspb.BytesValue)
			if err := decode(request); err != nil {
				return nil, err
			}
			return admit(ctx, request, &grpc.UnaryServerInfo{Server: server, FullMethod: probeMethod}, func(context.Context, any) (any, error) {
				return server.(*Peers).serveProbe(request)
			})
		},
	}},
	Streams: []grpc.StreamDesc{{
		StreamName: "Tunnel", ClientStreams: true, ServerStreams: true,
		Handler: func(server any, s grpc.ServerStream) error { return server.(*Peers).serveTunnel(s) },
	}},
}

// Register serves probes and tunnels on a server that has ServerOptions.
func (p *Peers) Register(s grpc.ServiceRegistrar) { s.RegisterService(&linkService, p) }

// probeMessage is the request and the response of a probe. The JSON names are wire format. Reports are
// sent only if the digests differ, so a probe in a steady cluster has the same size at any number of nodes.
type probeMessage struct {
	Digest  uint64         `json:"digest,string"`
	Reports []links.Report `json:"reports,omitempty"`
	links.Latencies
}

func (m probeMessage) encode() *wrapperspb.BytesValue {
	b, _ := json.Marshal(m) // its types always encode
	return wrapperspb.Bytes(b)
}

func (p *Peers) serveProbe(request *wrapperspb.BytesValue) (*wrapperspb.BytesValue, error) {
	var theirs probeMessage
	if err := json.Unmarshal(request.GetValue(), &theirs); err != nil {
		return nil, status.Errorf(codes.InvalidArgument, "decode the probe: %v", err)
	}
	w := p.watcher.Load()
	if w == nil {
		return nil, status.Errorf(codes.Aborted, "node %s is starting", p.cfg.Node)
	}
	w.Table.Merge(theirs.Reports)
	view := w.Table.View()
	response := probeMessage{Digest: view.Digest(), Latencies: w.Meter.Own(time.Now())}
	if theirs.Digest != response.Digest {
		response.Reports = view.Reports()
	}
	return response.encode(), nil
}

// probe returns nil if a route works, and exchanges tables over it. Any message that arrives meanwhile
// shows that it works, because the probe itself can wait behind large ones.
func (w *watcher) probe(ctx context.Context, r *route) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	received, begun := r.received.Load(), time.Now()
	theirs, err := w.exchange(ctx, r, probeMessage{Digest: w.Table.View().Digest()})
	if err != nil {
		if r.received.Load() != received {
			return nil
		}
		return err
	}
	if r.via == "" {
		w.Meter.Probed(time.Now(), r.to, time.Since(begun), theirs.Latencies)
	}
	if view := w.Table.View(); view.Digest() != theirs.Digest {
		_, _ = w.exchange(ctx, r, probeMessage{Digest: view.Digest(), Reports: view.Reports()}) // a later probe repeats it
	}
	return nil
}

// probeTwice repeats a failed probe. One failure proves little: connecting takes several round trips, and
// this process may have been paused while the response was waiting.
func (w *watcher) probeTwice(ctx context.Context, r *route) error {
	if w.probe(ctx, r) == nil {
		return nil
	}
	return w.probe(ctx, r)
}

func (w *watcher) exchange(ctx context.Context, r *route, ours probeMessage) (theirs probeMessage, err error) {
	var response wrapperspb.BytesValue
	if err := r.Invoke(ctx, probeMethod, ours.encode(), &response, grpc.WaitForReady(true)); err != nil {
		return theirs, err
	}
	if err := json.Unmarshal(response.GetValue(), &theirs); err != nil {
		return theirs, err
	}
	w.Table.Merge(theirs.Reports)
	return theirs, nil
}
