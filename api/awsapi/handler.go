package awsapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"runtime/debug"
	"strings"
	"time"

	"github.com/runnel-io/runnel/api/awsapi/internal/query"
	"github.com/runnel-io/runnel/api/awsapi/json11"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/internal/host/tracing"
	"github.com/runnel-io/runnel/internal/lib/origin"
)

// callPatience bounds how long an operation may take once its request is read.
const callPatience = 30 * time.Second

// Config is what a Handler needs.
type Config struct {
	Services []Service
	Logger   *slog.Logger // nil: slog.Default()
	Guard    *auth.Guard  // nil: who signs in form may do everything
	Audit    *auth.Audit  // nil: nothing is written down
	// BodyBudget is how many bytes of request bodies may be in memory at once, 0 for
	// 64 MiB, and never less than MaxBody. A request beyond it waits a second and is
	// then told to come again.
	BodyBudget int64
	BodyMemory *memory.Share // if set, replaces BodyBudget
	// CORSOrigins are the origins of web pages that may call from a browser, or "*" for all.
	// Loopback origins are always allowed.
	CORSOrigins []string
	// Stopping, if set, is closed when streaming answers shall end.
	Stopping <-chan struct{}
	Trace    *tracing.Tracer // nil: nothing is traced
	// Observe, if set, is called after each request by its goroutine, with the operation
	// ("" if it has none), the code of the error ("" if it has none), and how long it took
	// until the answer began.
	Observe func(operation, code string, elapsed time.Duration)
	// Count, if set, is also called after each request. failed is true if the request, or one of its
	// records, met a server error.
	Count func(failed bool)
}

// Handler serves the operations of its services. It is safe for concurrent use.
type Handler struct {
	router   *router
	origins  origin.Policy
	bodies   *bodies
	stopping <-chan struct{}
	guard    *auth.Guard
	audit    *auth.Audit
	trace    *tracing.Tracer
	logger   *slog.Logger
	observe  func(operation, code string, elapsed time.Duration)
	count    func(failed bool)
}

// New returns a Handler.
func New(cfg Config) *Handler {
	const defaultBudget = 64 << 20
	h := &Handler{
		router:   newRouter(cfg.Services),
		origins:  origin.NewPolicy(cfg.CORSOrigins),
		stopping: cfg.Stopping,
		guard:    cfg.Guard,
		audit:    cfg.Audit,
		trace:    cfg.Trace,
		logger:   cfg.Logger,
		observe:  cfg.Observe,
		count:    cfg.Count,
	}
	if h.logger == nil {
		h.logger = slog.Default()
	}
	if h.guard == nil {
		h.guard = auth.New(auth.Config{})
	}
	if cfg.BodyBudget == 0 {
		cfg.BodyBudget = defaultBudget
	}
	h.bodies = newBodies(cmp.Or(cfg.BodyMemory, memory.NewShare(max(cfg.BodyBudget, MaxBody+1))))
	return h
}

// ServeHTTP answers one request.
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a := begin(w, r)
	defer func() {
		if p := recover(); p != nil {
			h.logger.Error("request panicked", "request", a.id, "operation", a.operation, "panic", p, "stack", string(debug.Stack()))
			a.fail(&Error{Code: CodeInternalFailure, Status: http.StatusInternalServerError})
		}
		if h.observe != nil {
			h.observe(a.operation, a.code, a.took)
		}
		if h.count != nil {
			h.count(a.failed && a.code != codeClientGone)
		}
		if a.abort {
			panic(http.ErrAbortHandler) // the client must not take the response for complete
		}
	}()
	h.serve(a, w, r)
}

// serve checks what can be checked without the body, in the order of the real service.
func (h *Handler) serve(a *answer, w http.ResponseWriter, r *http.Request) {
	// The server reads the rest of a body that is refused: it must not wait for it for ever.
	_ = a.control.SetReadDeadline(time.Now().Add(firstGrace)) // the error would be that the connection knows none
	if strings.HasPrefix(r.URL.Path, "/_") {
		if to := h.router.find(r); to.op != nil && to.op.Public && to.op.AnyOrigin {
			w.Header().Set("Access-Control-Allow-Origin", "*")
			a.speak(to.api)
			h.serveREST(a, r, to.op, to.values)
			return
		}
	}
	if err := h.origins.CheckOrigin(r); err != nil {
		a.fail(&Error{Code: CodeAccessDenied, Message: err.Error(), Status: http.StatusForbidden})
		return
	}
	a.allowOrigin(r)
	op := h.router.targets[targetOf(r)]
	if op != nil {
		a.speak(op.api)
	} else if !isPreflight(r) && h.serveOther(a, r) {
		return
	}
	switch {
	case r.ContentLength > MaxBody:
		a.fail(errTooLarge)
		return
	case isPreflight(r):
		a.preflight(r)
		return
	case r.Method != http.MethodPost:
		a.undetermined()
		return
	}
	if caller, err := h.guard.Screen(r); err != nil {
		discard(a.control, r)
		h.rejectCaller(a, &Request{Caller: caller}, op, refusal(err))
		return
	}
	b, fault := h.bodies.read(a.control, r)
	if fault != nil {
		a.fail(fault)
		return
	}
	if events := h.answer(a, r, b); events != nil {
		h.stream(a, r, events)
	}
}

func isPreflight(r *http.Request) bool {
	return r.Method == http.MethodOptions && r.Header.Get("Origin") != ""
}

// serveOther serves a request whose X-Amz-Target names no operation. It returns false if the
// request is to be rejected as the JSON protocols do.
func (h *Handler) serveOther(a *answer, r *http.Request) bool {
	to := h.router.find(r)
	if to.api == nil {
		service, ok := unserved(r)
		if ok {
			discard(a.control, r)
			a.rejectUnserved(r, service, h.router.signingNames())
		}
		return ok
	}
	a.speak(to.api)
	if to.api.Protocol.hasTarget() {
		return false
	}
	// Browsers send GET without an Origin. A verified signature makes that harmless.
	err := h.origins.CheckRead(r)
	// Athena's GET routes return the content of buckets too. S3 writes are included, so that no client
	// stores objects that it cannot read.
	if err == nil && (to.api.Protocol == RESTXML || to.api.Protocol == RESTJSON && r.Method == http.MethodGet) {
		err = h.origins.CheckForeignHost(r)
	}
	if err != nil && (!h.guard.Decides() || to.op != nil && to.op.Public) {
		a.unread = r
		a.fail(&Error{Code: CodeAccessDenied, Message: err.Error()})
		return true
	}
	switch {
	case to.op != nil:
		h.serveREST(a, r, to.op, to.values)
	case to.query != nil:
		h.serveForm(a, r, to.query)
	case to.api.Protocol == RESTXML && isFormUpload(r):
		a.unread = r
		a.fail(errFormUpload)
	default:
		a.unread = r
		a.fail(&Error{Code: CodeUnknownOperation, Message: fmt.Sprintf("Runnel does not serve %.20s %.200q for the AWS service '%s'.", r.Method, r.URL.Path, to.api.SigningName)})
	}
	return true
}

// rejectCaller responds to a request that failed authentication before it was decoded. op may be nil.
func (h *Handler) rejectCaller(a *answer, req *Request, op *operation, err error) {
	if op != nil {
		a.operation = op.metric
		defer h.audited(a, req, op)
	}
	h.fail(a, err)
}

// answer does what the body asks for and gives its memory back. If the answer is a
// stream, it has only begun.
func (h *Handler) answer(a *answer, r *http.Request, b *body) Events {
	held := true // until the operation is known to have let go of the body
	defer func() { h.bodies.release(b, held) }()
	var events Events
	events, held = h.dispatch(a, r, b)
	return events
}

// dispatch finds the operation and does it. It tells whether the body is still looked
// at by others.
func (h *Handler) dispatch(a *answer, r *http.Request, b *body) (events Events, held bool) {
	target := targetOf(r)
	op := h.router.targets[target]
	if op != nil {
		a.operation = op.metric
	}
	media := mediaType(r)
	switch {
	case len(b.buf) == 0:
		a.emptyBody(media, op != nil)
	case media == a.codec.media:
		return h.call(a, r, b, op)
	case media == typeJSON:
		_, _, err := json11.Decode(b.buf, nil, nil)
		a.wrapped(err)
	case target == "":
		a.undetermined()
	default:
		a.unknownXML()
	}
	return nil, false
}

// call decodes the body and does what it asks for.
func (h *Handler) call(a *answer, r *http.Request, b *body, op *operation) (events Events, held bool) {
	var input *shape.Shape
	var denied error
	req := &Request{header: r.Header}
	if op != nil {
		input = op.Input
		denied = h.authenticate(req, r, h.guard.Payload(b.buf), op) // before it is unpacked, and decoded in its place
	}
	// AWS reports a malformed body first. In strict mode a body is expanded only for a verified caller.
	switch {
	case h.guard.Decides() && op == nil:
		a.fail(a.unknownOperation(r))
		return nil, false
	case h.guard.Decides() && denied != nil:
		h.rejectCaller(a, req, op, denied)
		return nil, false
	}
	if fault := h.bodies.unpack(r, b); fault != nil {
		a.fail(fault)
		return nil, false
	}
	if op != nil {
		b.arena.Allow(min(op.MaxValues, len(b.buf)/bytesPerValue))
	}
	v, mismatch, err := a.codec.decode(b.buf, input, &b.arena)
	switch {
	case err != nil:
		a.fail(&Error{Code: CodeSerialization, Message: b.arena.Overflow()})
		return nil, false
	case op == nil:
		a.fail(a.unknownOperation(r))
		return nil, false
	}
	req.Struct, req.charged = shape.StructOf(input, v), b.charged
	defer h.audited(a, req, op)
	if denied != nil {
		h.fail(a, denied)
		return nil, false
	}
	if mismatch != "" {
		a.failType(mismatch)
		return nil, false
	}
	return h.execute(a, r, req, op, v)
}

// execute validates the input v of an authenticated request, authorizes the request, and runs the operation.
func (h *Handler) execute(a *answer, r *http.Request, req *Request, op *operation, v shape.Value) (events Events, held bool) {
	if s := auth.SessionOf(r.Context()); s != nil && s.Operation != "" && s.Operation != op.Name {
		a.fail(Validation("The parameters and headers select " + op.Name + " instead of " + s.Operation + "."))
		return nil, false
	}
	if op.Input != nil {
		if message := shape.Validate(op.Input, v, op.api.Namespace); message != "" {
			a.fail(Validation(message))
			return nil, false
		}
	}
	if op.AnyCaller {
		req.guard, req.resource = h.guard, "*"
	} else if err := h.authorize(req, op); err != nil {
		h.fail(a, err)
		return nil, false
	}
	ctx, span := h.trace.Call(r.Context(), op.action, r.Header.Get(tracing.Parent), r.Header.Get(tracing.State))
	events, held, err := h.do(ctx, a, op, req)
	span.End(err)
	return events, held
}

// do has the operation done.
func (h *Handler) do(ctx context.Context, a *answer, op *operation, req *Request) (events Events, held bool, err error) {
	if op.Serve == nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, callPatience)
		defer cancel()
	}
	if req.charged > 0 {
		ctx = memory.WithHold(ctx, h.bodies.budget, req.charged, nil)
	}
	defer req.finish()
	switch {
	case op.Stream != nil:
		events, err = op.Stream(ctx, req)
	case op.Serve != nil:
		err = h.serveRaw(ctx, a, op, req)
	default:
		err = h.handle(ctx, a, op, req)
	}
	switch {
	case err != nil && op.Serve != nil && ctx.Err() != nil:
		a.fail(errClientGone)
	case err != nil && abandoned(ctx, err):
		a.fail(ErrorOf(err)) // a client that has closed only its sending side still reads this
		a.code = codeClientGone
	case err != nil:
		h.fail(a, err)
	case events != nil:
		a.beginEvents(op)
		events = h.watched(events, req, op)
	}
	a.failed = a.failed || req.failed
	return events, req.held, err
}

func (h *Handler) handle(ctx context.Context, a *answer, op *operation, req *Request) error {
	reply, err := op.Handle(ctx, req)
	if err != nil {
		return err
	}
	if a.protocol == Query {
		reply = query.Response(op.Name, a.namespace, a.id, reply)
	}
	if err := a.reply(cmp.Or(op.Status, http.StatusOK), reply); err != nil {
		h.logger.Debug("cannot send the response", "request", a.id, "operation", a.operation, "error", err)
	}
	return nil
}

func (h *Handler) fail(a *answer, err error) {
	if e, ok := errors.AsType[*detailedError](err); ok {
		a.details = e.members
	}
	a.fail(h.told(a, err))
}

// told is what the caller is told of err. The rest is logged.
func (h *Handler) told(a *answer, err error) *Error {
	e := ErrorOf(err)
	if e.Status == http.StatusInternalServerError {
		h.logger.Error("request failed", "request", a.id, "operation", a.operation, "error", err)
	}
	return e
}
