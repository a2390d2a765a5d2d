// Package gateway is Trino's only way to tables and objects.
//
// Trino has no access key. The node creates catalogs in Trino whose Glue and S3 endpoints are this
// gateway, and lends each catalog to one statement at a time. A request is authorized as that statement's
// caller when it arrives, so it does not matter what led Trino to the object. A catalog that is not lent
// can do nothing.
package gateway

import (
	"context"
	"net/http"
	"runtime"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/glue"
	"github.com/runnel-io/runnel/auth/recent"
	"github.com/runnel-io/runnel/auth/sigv4"
	"github.com/runnel-io/runnel/catalog"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lake/trinoclient"
	"github.com/runnel-io/runnel/service/internal/awscall"
	"github.com/runnel-io/runnel/service/querysvc/internal/trino/textobject"
	"github.com/runnel-io/runnel/stream"
)

// Path precedes a catalog's name in the path of its requests.
const Path = "/_trino/"

// These limits bound the node's memory. Trino repeats a request that exceeds one.
const (
	maxRequests    = 512
	maxConversions = 64
	maxUploadUnits = 128
	bufferedUnits  = 8 // of an upload that the node buffers; another takes 1
	parallelPuts   = 4
	parallelGlue   = 4
)

// Config configures a Gateway.
type Config struct {
	Client   *trinoclient.Client
	Catalog  *catalog.Catalog
	Endpoint string // the URL at which Trino reaches this node's AWS port
	NodeID   string
	API      awsapi.Config // for the private Glue handler, without services and guard
}

// Gateway is safe for concurrent use.
type Gateway struct {
	cfg      Config
	glue     awscall.Client // checks no rights
	verifier *sigv4.Verifier
	verdicts recent.Map[[16]byte, textobject.Verdict]

	requests, inspections, conversions, uploads, puts, glueCalls *semaphore.Weighted
	cpu                                                          chan struct{} // has a token for each goroutine that works on text

	mu       sync.Mutex
	catalogs map[string]*trinoCatalog
}

// New returns a gateway. It contacts Trino only when a statement needs a catalog.
func New(cfg Config) *Gateway {
	g := &Gateway{
		cfg: cfg, verifier: sigv4.NewVerifier(), catalogs: map[string]*trinoCatalog{},
		requests: semaphore.NewWeighted(maxRequests), conversions: semaphore.NewWeighted(maxConversions),
		uploads: semaphore.NewWeighted(maxUploadUnits), puts: semaphore.NewWeighted(parallelPuts), glueCalls: semaphore.NewWeighted(parallelGlue),
		inspections: semaphore.NewWeighted(parallelInspections), cpu: make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2)),
	}
	g.verdicts.Size = 50_000
	cfg.API.Services = []awsapi.Service{glue.Service(cfg.Catalog)}
	g.glue.Connect(cfg.API.Services, awsapi.New(cfg.API))
	return g
}

var (
	errNotLent = stream.Errorf(stream.CodeAccessDenied, "no statement on this node uses the catalog; --trino-callback must lead to the node itself, not to a load balancer")
	errBusy    = stream.Errorf(stream.CodeOverloaded, "the node serves too many requests of Trino; run fewer queries at once, or write fewer partitions")
)

// request is a call of Trino on behalf of a session.
type request struct {
	*Session
	connector Connector
	terms     sigv4.Terms
	signature sigv4.Signature
	http      *http.Request
	w         http.ResponseWriter
	begun     bool // the response's status has been sent
}

// ServeHTTP serves the requests under Path.
func (g *Gateway) ServeHTTP(w http.ResponseWriter, hr *http.Request) {
	control := http.NewResponseController(w)
	_ = control.SetReadDeadline(time.Now().Add(10 * time.Second)) // until the sender is known
	name, path, _ := strings.Cut(strings.TrimPrefix(hr.URL.Path, Path), "/")
	r := &request{http: hr, w: w}
	r.signature, _ = sigv4.Read(hr) // an unsigned request fails verification
	if !g.enter(name, r) {
		r.reject(errNotLent)
		return
	}
	defer r.active.Done()
	ctx, cancel := context.WithCancel(hr.Context())
	defer cancel()
	// The deadlines free a handler that Trino has stopped reading from or writing to.
	interrupted := make(chan struct{})
	stop := context.AfterFunc(r.ctx, supervise.Func(r.ctx, func() {
		defer close(interrupted)
		cancel()
		_, _ = control.SetReadDeadline(time.Now()), control.SetWriteDeadline(time.Now())
	}))
	err := supervise.Call(r.ctx, func() error { return r.serve(ctx, path) })
	if !stop() {
		<-interrupted
		panic(http.ErrAbortHandler)
	}
	if err != nil && r.begun {
		panic(http.ErrAbortHandler) // Trino must not take the response for complete
	}
	if err != nil {
		w.Header().Set("X-Amz-Request-Id", r.remember(err))
		r.reject(err)
	}
}

func (g *Gateway) enter(name string, r *request) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	c := g.catalogs[name]
	if c == nil || c.session == nil || c.session.ctx.Err() != nil || time.Now().Before(c.restsUntil) {
		return false
	}
	r.Session, r.connector, r.terms = c.session, c.connector, sigv4.Terms{Secret: c.secret, Service: "s3", Now: time.Now()}
	r.active.Add(1)
	return true
}

func (r *request) serve(ctx context.Context, path string) error {
	if !r.gateway.requests.TryAcquire(1) {
		return errBusy
	}
	defer r.gateway.requests.Release(1)
	if operation, ok := strings.CutPrefix(r.http.Header.Get("X-Amz-Target"), "AWSGlue."); ok {
		return r.serveGlue(ctx, operation)
	}
	return r.serveS3(ctx, path)
}

// verified takes the outcome of the signature's verification.
func (r *request) verified(err error) error {
	if err != nil {
		return denied("Trino's signature is invalid: %v", err)
	}
	_ = http.NewResponseController(r.w).SetReadDeadline(time.Time{})
	return context.Cause(r.ctx)
}

func (r *request) reject(err error) {
	if r.http.Header.Get("X-Amz-Target") != "" {
		r.rejectGlue(err)
	} else {
		r.rejectS3(err)
	}
}

func denied(format string, args ...any) error {
	return stream.Errorf(stream.CodeAccessDenied, format, args...)
}

func invalid(format string, args ...any) error {
	return stream.Errorf(stream.CodeInvalidArgument, format, args...)
}
