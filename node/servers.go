package node

import (
	"context"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/api/adminapi"
	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/firehose"
	"github.com/runnel-io/runnel/api/console"
	"github.com/runnel-io/runnel/api/console/assets"
	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/internal/lib/origin"
	"github.com/runnel-io/runnel/node/internal/access"
	"github.com/runnel-io/runnel/node/internal/admission"
	"github.com/runnel-io/runnel/node/internal/apimetrics"
	"github.com/runnel-io/runnel/node/internal/signout"
	"github.com/runnel-io/runnel/node/observe"
)

// servers are the three in front. Each is there only if it has a listener.
type servers struct {
	aws, admin *http.Server
	grpc, peer *grpc.Server
	console    *grpc.Server  // has no listener; it is called through aws
	stopping   chan struct{} // closed first: who waits for records goes home
	running    sync.WaitGroup
	calls      sync.RWMutex // read by calls of the AWS protocol while they are under way
}

func (n *Node) serve(context.Context) error {
	s := n.servers
	n.observe()
	n.greetOn()
	s.running.Go(func() { n.watchCertificates(s.stopping) })
	if err := n.serveHTTP(s); err != nil {
		return err
	}
	if err := n.serveGRPC(s); err != nil {
		return err
	}
	n.serveAdmin()
	return nil
}

// serveAdminEarly lets probes ask a node that may have to wait long for its cluster.
func (n *Node) serveAdminEarly(context.Context) error {
	if n.cfg.Peer != nil {
		n.serveAdmin()
	}
	return nil
}

func (n *Node) serveAdmin() {
	s, l := n.servers, n.cfg.Admin
	if l == nil || s.admin != nil {
		return
	}
	apimetrics.RegisterReady(n.registry, n.healthy)
	s.admin = &http.Server{
		Handler:           adminapi.New(adminapi.Config{Ready: n.healthy, Registry: n.registry, Pprof: n.cfg.Pprof, CORSOrigins: n.cfg.CORSOrigins}),
		ReadHeaderTimeout: 10 * time.Second, IdleTimeout: 2 * time.Minute, MaxHeaderBytes: 64 << 10,
	}
	s.run(n, "admin", func() error { return s.admin.Serve(l) })
}

func (n *Node) serveGRPC(s *servers) error {
	l := n.cfg.GRPC
	if l == nil {
		return nil
	}
	_, refusals := n.forClients()
	counted := apimetrics.NewCalls(n.registry, "grpc").ServerOptions()
	before, after := slices.Concat(counted, refusals, grpcapi.Belong(func() string { return n.known().cluster })), grpcapi.Traced(n.cfg.Trace)
	if n.cfg.GRPCTLS != nil {
		secure, err := n.cfg.GRPCTLS.Option(n.log.With("part", "grpcapi"))
		if err != nil {
			return err
		}
		after = append(after, secure)
	}
	after = append(after, admission.Streams(n.memory))
	s.grpc = n.services.GRPCServer(n.grpcAccess(memory.ServiceResponses), before, after)
	s.run(n, "gRPC", func() error { return s.grpc.Serve(grpcapi.Listen(l)) })
	return nil
}

func (n *Node) grpcAccess(responses memory.Use) grpcapi.Access {
	return grpcapi.Access{
		Guard: n.guard(), Audit: n.cfg.Audit, Home: n.home(), IteratorStream: n.broker.IteratorStream, ConsumerARN: n.broker.ConsumerARN, Schema: firehose.Schema,
		Now: n.cfg.Broker.Now, ResponseMemory: n.memory.Share(responses), NoLocalOperators: n.cfg.NoLocalOperators, Revision: n.metadataIndex,
	}
}

// withConsole returns a handler for the web console and the AWS API. The console has a gRPC server of
// its own, with the same services and rules, because one that serves through net/http cannot stop gracefully.
func (n *Node) withConsole(s *servers, aws http.Handler) http.Handler {
	if n.cfg.NoConsole {
		return aws
	}
	after := append(grpcapi.Traced(n.cfg.Trace), admission.Streams(n.memory))
	s.console = n.services.GRPCServer(n.grpcAccess(memory.ConsoleResponses), []grpc.ServerOption{grpc.WaitForHandlers(true)}, after)
	sessions := signout.New(n.broker, auth.Config{Home: n.home(), Keys: access.NewView(n.broker, n.home(), n.queues), Now: n.cfg.Broker.Now})
	if n.cfg.Auth == auth.Strict {
		s.running.Go(func() { sessions.Run(s.stopping, n.log) })
	}
	return console.New(console.Config{
		AWS: aws, GRPC: s.console, Assets: assets.FS(), Guard: n.guard(), Mode: n.cfg.Auth, Audit: n.cfg.Audit,
		Home: n.home(), NodeID: n.id, Origins: n.cfg.CORSOrigins, Stopping: s.stopping, Now: n.cfg.Broker.Now,
		DisabledServices: n.cfg.DisabledServices, Sessions: sessions,
	})
}

func (n *Node) serveHTTP(s *servers) error {
	l, log := n.cfg.HTTP, n.log.With("part", "awsapi")
	h := admission.AWS(n.memory, awsapi.Config{
		Services: n.services.AWS(), Logger: log, Stopping: s.stopping, CORSOrigins: n.cfg.CORSOrigins,
		Guard: n.guard(), Audit: n.cfg.Audit, Observe: observe.NewRequests(n.registry).Answered, Trace: n.cfg.Trace,
		Count: apimetrics.NewCalls(n.registry, "aws").Count,
	})
	n.serviceEnv.AWS.Connect(n.services.AWS(), h) // also without a listener
	if l == nil {
		return nil
	}
	if n.cfg.HTTPTLS != nil {
		var err error
		if l, err = n.cfg.HTTPTLS.Listen(l, log); err != nil {
			return err
		}
	}
	s.aws = awsapi.NewServer(s.counted(n.queries.WithGateway(n.withConsole(s, h))), log)
	if n.cfg.Auth != auth.Strict {
		s.aws.BaseContext = origin.BaseContext
	}
	s.run(n, "HTTP", func() error { return s.aws.Serve(l) })
	return nil
}

// run serves in the background. A server that ends by itself takes the node down.
func (s *servers) run(n *Node, name string, serve func() error) {
	s.running.Go(func() {
		err := serve()
		select {
		case <-s.stopping:
		default:
			n.fail(wrap("serve "+name, err))
		}
	})
}

// stop refuses new calls and waits for those under way, at most until ctx ends
// or the grace is over, and then cuts them off.
func (s *servers) stop(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, drainGrace)
	defer cancel()
	close(s.stopping)
	var wg sync.WaitGroup
	for _, h := range []*http.Server{s.aws, s.admin} {
		if h != nil {
			wg.Go(func() {
				if h.Shutdown(ctx) != nil {
					_ = h.Close() // cuts connections; there is nothing to do about a failure
				}
			})
		}
	}
	if s.grpc != nil {
		wg.Go(func() { s.graceful(ctx, s.grpc) })
	}
	wg.Wait()
	if s.console != nil {
		s.console.Stop() // waits for handlers, which can outlive their HTTP requests
	}
	if s.peer == nil {
		s.running.Wait()
	}
	s.calls.Lock() // a call whose connection was cut may still be in the store; none begins now
	return nil
}

func (s *servers) counted(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.calls.RLock()
		defer s.calls.RUnlock()
		h.ServeHTTP(w, r)
	})
}

// stopPeer ends the server for other nodes, which is the last to go: until then
// they are told who leads.
func (s *servers) stopPeer(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, drainGrace)
	defer cancel()
	s.graceful(ctx, s.peer)
	s.running.Wait()
}

// drainGrace is how long calls under way may take when the node stops. Puts
// take milliseconds; what takes longer waits for records and can be resumed.
const drainGrace = 3 * time.Second

// graceful lets calls end, and cuts them off when ctx ends.
func (s *servers) graceful(ctx context.Context, server *grpc.Server) {
	done := make(chan struct{})
	go func() {
		server.GracefulStop()
		close(done)
	}()
	select {
	case <-done:
	case <-ctx.Done():
		server.Stop()
		<-done
	}
}

// Addr is where the node serves; "" for what it does not.
type Addr struct{ HTTP, GRPC, Admin, Peer string }

// Addr tells where the node serves.
func (n *Node) Addr() Addr {
	text := func(l net.Listener) string {
		if l == nil {
			return ""
		}
		return l.Addr().String()
	}
	return Addr{text(n.cfg.HTTP), text(n.cfg.GRPC), text(n.cfg.Admin), text(n.cfg.Peer)}
}
