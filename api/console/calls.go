package console

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/runnel-io/runnel/api/console/internal/grpcweb"
	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/proto/runnel/wire"
)

// withheld are the prefixes of methods that the console does not serve. Keys, backups and what a
// standby copies contain secrets that would outlast a session.
var withheld = []string{"/runnel.v1.KeyService/", "/runnel.v1.BackupService/", "/runnel.v1.StreamRestoreService/", "/runnel.mirror.v1."}

// listKeys is served although its service is withheld, because it returns no secrets.
const listKeys = "/runnel.v1.KeyService/ListKeys"

// readVerbs begin the names of methods that change nothing.
var readVerbs = []string{"Check", "Describe", "Diagnose", "Get", "List"}

var (
	errSessionExpired = status.Error(codes.Unauthenticated, "Your session has expired. Sign in again.")
	errSignedOut      = status.Error(codes.Unauthenticated, "You have signed out. Sign in again.")
)

// revocationPoll is how often an open call checks whether its session has been revoked.
const revocationPoll = 300 * time.Millisecond

func (h *handler) serveGRPC(w http.ResponseWriter, r *http.Request, method string) {
	s, err := h.session(r, "") // in gRPC, names carry their region
	if e, ok := errors.AsType[*auth.Error](err); ok {
		err = status.Error(codes.Unauthenticated, e.Message)
	}
	if err == nil && hasAnyPrefix(method, withheld) && method != listKeys {
		err = status.Errorf(codes.Unimplemented, "the console does not serve %.200q; call it on the gRPC address", method)
	}
	if err != nil {
		grpcweb.Reject(w, wire.Status(err))
		return
	}
	// A proxy on this machine can make any browser look local, so being local never allows a change.
	s.Operator = hasAnyPrefix(path.Base(method), readVerbs) && isLocal(r, s.Caller.Source)
	ctx, cancel := h.callContext(r, s)
	defer cancel()
	h.bridge.Serve(w, r.WithContext(ctx), method)
}

// serveAWS passes on only the headers that select a JSON operation or one of reads. A session
// therefore cannot reach the routes of S3, which would serve objects under the console's path.
func (h *handler) serveAWS(w http.ResponseWriter, r *http.Request) {
	s, err := h.session(r, r.Header.Get("X-Runnel-Region"))
	if err != nil {
		rejectCaller(w, err)
		return
	}
	target, media := r.Header.Get("X-Amz-Target"), r.Header.Get("Content-Type")
	if target == "" && h.serveRead(w, r, s) {
		return
	}
	if target == "" || !strings.HasPrefix(media, "application/x-amz-json-") {
		writeError(w, http.StatusBadRequest, "ValidationException", "the console serves only AWS JSON operations: send X-Amz-Target and the content type application/x-amz-json-1.1 or 1.0")
		return
	}
	ctx, cancel := h.callContext(r, s)
	defer cancel()
	call := r.WithContext(ctx)
	call.URL, call.RequestURI = &url.URL{Path: "/"}, "/"
	call.Header = http.Header{"X-Amz-Target": {target}, "Content-Type": {media}}
	h.AWS.ServeHTTP(w, call)
}

// callContext returns a context that carries the session and ends when it expires or is revoked.
func (h *handler) callContext(r *http.Request, s auth.Session) (context.Context, context.CancelFunc) {
	ctx := auth.WithSession(r.Context(), s)
	if s.Expires.IsZero() {
		return ctx, func() {}
	}
	ctx, revoke := context.WithCancelCause(ctx)
	ctx, cancel := context.WithTimeoutCause(ctx, s.Expires.Sub(h.Now()), errSessionExpired)
	token := tokenOf(r)
	go func() {
		defer revoke(errSignedOut) // has no effect on a call that has ended
		for !h.Sessions.Revoked(&s, token) {
			if !retry.Sleep(ctx, revocationPoll) {
				return
			}
		}
	}()
	return ctx, cancel
}

// isLocal reports whether r comes from this machine and shows no sign of a proxy.
func isLocal(r *http.Request, from netip.Addr) bool {
	for name := range r.Header {
		if name == "Forwarded" || name == "Via" || name == "X-Real-Ip" || strings.HasPrefix(name, "X-Forwarded-") {
			return false
		}
	}
	to, ok := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	return from.IsLoopback() || ok && from.IsValid() && from.Unmap() == to.AddrPort().Addr().Unmap()
}

func hasAnyPrefix(s string, prefixes []string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(s, prefix) })
}
