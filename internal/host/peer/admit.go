package peer

import (
	"context"
	"strconv"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	grpcpeer "google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
)

// What every call says of itself.
const (
	keyNode     = "runnel-node"
	keyCluster  = "runnel-cluster"
	keyProtocol = "runnel-protocol"
	keyTarget   = "runnel-target"
	keyStart    = "runnel-start"

	// protocol is the version of what nodes say to each other. It changes only if
	// an older node could misunderstand.
	protocol = "1"

	// Who is not yet a member may ask to become one.
	joinService = "/runnel.node.v1.JoinService/"
)

type callerKey struct{}

// Caller is the id of the node that calls, in a handler.
func Caller(ctx context.Context) string {
	node, _ := ctx.Value(callerKey{}).(string)
	return node
}

func (p *Peers) introduce(ctx context.Context, target string) context.Context {
	ctx = metadata.AppendToOutgoingContext(ctx, keyNode, p.cfg.Node, keyCluster, p.cfg.Cluster(), keyProtocol, protocol,
		keyStart, strconv.FormatUint(p.cfg.Start, 16))
	if target != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, keyTarget, target)
	}
	return ctx
}

func (p *Peers) introduceCall(target string) grpc.UnaryClientInterceptor {
	return func(ctx context.Context, method string, req, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
		return invoke(p.introduce(ctx, target), method, req, reply, cc, opts...)
	}
}

func (p *Peers) introduceStream(target string) grpc.StreamClientInterceptor {
	return func(ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, method string, stream grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
		return stream(p.introduce(ctx, target), desc, cc, method, opts...)
	}
}

func (p *Peers) admitCall(ctx context.Context, req any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
	ctx, _, err := p.admit(ctx, info.FullMethod)
	if err != nil {
		return nil, err
	}
	return handle(ctx, req)
}

func (p *Peers) admitStream(srv any, ss grpc.ServerStream, info *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
	ctx, from, err := p.admit(ss.Context(), info.FullMethod)
	if err != nil {
		return err
	}
	from.streamsIn.Add(1)
	defer from.streamsIn.Add(-1)
	return handle(srv, admitted{ServerStream: ss, ctx: ctx, from: from})
}

// admitted is a stream whose context names the caller.
type admitted struct {
	grpc.ServerStream
	ctx  context.Context
	from *link
}

func (a admitted) Context() context.Context { return a.ctx }

func (a admitted) RecvMsg(m any) error {
	err := a.ServerStream.RecvMsg(m)
	if err == nil {
		a.from.callsIn.Add(1)
	}
	return err
}

// A claim is what a call says of itself.
type claim struct {
	node, cluster, protocol, target string
	start                           uint64
}

func claimed(ctx context.Context) claim {
	md, _ := metadata.FromIncomingContext(ctx)
	first := func(key string) string {
		if v := md.Get(key); len(v) > 0 {
			return v[0]
		}
		return ""
	}
	start, _ := strconv.ParseUint(first(keyStart), 16, 64) // 0 is one that does not tell
	return claim{node: first(keyNode), cluster: first(keyCluster), protocol: first(keyProtocol), target: first(keyTarget), start: start}
}

// admit returns the context of the handler and the link to the caller, or why the call is rejected.
func (p *Peers) admit(ctx context.Context, method string) (context.Context, *link, error) {
	c := claimed(ctx)
	err := p.checkVersion(c)
	joining := strings.HasPrefix(method, joinService)
	if err == nil && !joining {
		err = p.check(ctx, c)
	}
	if err != nil {
		from := remote(ctx)
		p.notes.warn(from+" "+c.node, "rejected a request from another node",
			"reason", status.Convert(err).Message(), "method", method, "caller", c.node, "from", from)
		return nil, nil, err
	}
	ctx = context.WithValue(ctx, callerKey{}, c.node)
	if joining { // the caller's identity is not verified
		return ctx, new(link), nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	from := p.link(c.node)
	from.callsIn.Add(1)
	return ctx, from, nil
}

func (p *Peers) checkVersion(c claim) error {
	if c.node == "" || c.protocol == "" {
		return status.Errorf(codes.FailedPrecondition, "this is the peer port of node %s, and the caller did not identify itself as a Runnel node; clients must use the gRPC or AWS API port", p.cfg.Node)
	}
	if c.protocol != protocol {
		return status.Errorf(codes.FailedPrecondition, "node %s uses peer protocol version %q, but node %s uses %q", c.node, c.protocol, p.cfg.Node, protocol)
	}
	return nil
}

func (p *Peers) check(ctx context.Context, c claim) error {
	self, cluster := p.cfg.Node, p.cfg.Cluster()
	switch {
	case c.target != "" && c.target != self: // also when a node has taken over the address of a lost one, and so calls itself
		return status.Errorf(codes.FailedPrecondition, "node %s tried to reach node %s, but this address belongs to node %s", c.node, c.target, self)
	case c.node == self:
		return status.Errorf(codes.FailedPrecondition, "duplicate identity: the caller and this node both have ID %s; check whether a data directory was copied", c.node)
	case cluster == "":
		return status.Errorf(codes.FailedPrecondition, "node %s is in cluster %s, but node %s has not joined a cluster yet", c.node, named(c.cluster), self)
	case c.cluster != cluster:
		return status.Errorf(codes.FailedPrecondition, "node %s is in cluster %s, node %s is in cluster %s", c.node, named(c.cluster), self, cluster)
	}
	want, ok := p.cfg.Member(c.node)
	if !ok {
		return status.Errorf(codes.PermissionDenied, "node %s is not a member of cluster %s, according to node %s", c.node, cluster, self)
	}
	if got, has := CertName(ctx); has && want != "" && got != want {
		return status.Errorf(codes.PermissionDenied, "node %s has a certificate for %q, but node %s expects one for %q", c.node, got, self, want)
	}
	if p.cfg.Outdated(c.node, c.start) {
		return status.Errorf(codes.PermissionDenied, "node %s has since run with newer data, according to node %s; the caller's data directory is a stale copy", c.node, self)
	}
	return nil
}

func named(cluster string) string {
	if cluster == "" {
		return "none"
	}
	return cluster
}

// CertName is, in a handler, the common name in the caller's certificate; has tells
// whether there is one, which TLS ensures.
func CertName(ctx context.Context) (name string, has bool) {
	pr, ok := grpcpeer.FromContext(ctx)
	if !ok {
		return "", false
	}
	t, ok := pr.AuthInfo.(credentials.TLSInfo)
	if !ok || len(t.State.PeerCertificates) == 0 {
		return "", false
	}
	return t.State.PeerCertificates[0].Subject.CommonName, true
}

// remote is the host that calls: ports change with every connection.
func remote(ctx context.Context) string {
	pr, ok := grpcpeer.FromContext(ctx)
	if !ok || pr.Addr == nil {
		return ""
	}
	return host(pr.Addr)
}
