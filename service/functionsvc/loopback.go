package functionsvc

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lib/origin"
)

// loopback serves the AWS API to functions with roles if the AWS port uses TLS. They could not use that
// port: its certificate need not name a local address, the node does not know the issuer, and every
// runtime has a trust store of its own. Requests are authenticated and authorized as on the AWS port.
type loopback struct {
	mu     sync.Mutex
	server *http.Server // nil until a function has started
}

// endpoint returns the URL at which a process reaches the AWS API. A process without a role's session keeps
// the AWS port of earlier releases: its code may require HTTPS, and its key's policy a source address.
func (s *Service) endpoint(ctx context.Context, hasSession bool) string {
	if !hasSession || !strings.HasPrefix(s.deps.Endpoint, "https:") {
		return s.deps.Endpoint
	}
	s.loopback.mu.Lock()
	defer s.loopback.mu.Unlock()
	if s.loopback.server == nil {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			s.env.Logger.Warn("cannot open a loopback port for functions; they will use the AWS port", "error", err)
			return s.deps.Endpoint
		}
		server := awsapi.NewServer(http.HandlerFunc(s.serveLoopback), s.env.Logger)
		server.Addr, s.loopback.server = listener.Addr().String(), server
		if !s.env.Strict {
			server.BaseContext = origin.BaseContext
		}
		supervise.Go(ctx, func() { _ = server.Serve(listener) }) // until close
	}
	return "http://" + s.loopback.server.Addr
}

func (s *Service) serveLoopback(w http.ResponseWriter, r *http.Request) {
	// The request has not left the machine, so it satisfies policies that require TLS. Outside strict
	// mode there are none, and the mark would turn off the checks for DNS rebinding.
	if s.env.Strict {
		r.TLS = &tls.ConnectionState{Version: tls.VersionTLS13}
	}
	s.env.AWS.ServeHTTP(w, r)
}

// close is called after the functions have stopped, which has canceled their requests.
func (l *loopback) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.server == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	if l.server.Shutdown(ctx) != nil {
		_ = l.server.Close()
	}
}
