package awsapi

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/runnel-io/runnel/api/awsapi/internal/query"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/auth/sigv4"
)

const (
	// maxPublicBody limits what a caller who is never authenticated can make the node hold.
	maxPublicBody = 64 << 10
	// maxDiscarded is how much of an oversized body is read in order to deliver Operation.TooLarge.
	maxDiscarded = 4 * MaxBody
	// streamIdle is how long a streamed body may go without being read or making progress.
	streamIdle = time.Minute
)

// serveREST serves a request that has matched a route.
func (h *Handler) serveREST(a *answer, r *http.Request, op *operation, values []string) {
	a.operation = op.metric
	req := &Request{HTTP: r.WithContext(r.Context()), id: a.id} // a copy: the signature covers r as it was sent
	op.route.SetLabels(req.HTTP, values)
	if h.guard.Decides() {
		req.HTTP.Header = withoutUnsignedType(r)
	}
	defer h.audited(a, req, op)
	b, err := h.openBody(a, r, req, op)
	if b != nil {
		req.free = func() { h.bodies.release(b, req.held) }
		defer req.FreeBody()
	} else if op.Duplex {
		enableDuplex(a.w, r)
		defer func() {
			if a.begun && !a.abort {
				drainDuplex(a.control, r)
			}
		}()
	} else {
		a.unread = r
	}
	var v shape.Value
	if err == nil && op.Input != nil {
		v, err = h.decodeBody(a, r, b, op.Input)
	}
	if err == nil && op.Input != nil && op.BindURI {
		if invalid := query.BindURI(op.Input, &v, req.HTTP); invalid != nil {
			err = Validation(invalid.Error())
		}
	}
	if errors.Is(err, errTooLarge) && op.TooLarge != nil {
		// SDKs read the response only after they have sent the whole body.
		for left := min(r.ContentLength, maxDiscarded); left > 0; left -= MaxBody {
			discard(a.control, r)
		}
		err = op.TooLarge
	}
	if err != nil {
		if op.api.Protocol == RESTXML {
			err = explainS3(r, err)
		}
		h.fail(a, err)
		return
	}
	req.Struct = shape.StructOf(op.Input, v)
	h.execute(a, r, req, op, v)
}

// openBody authenticates the caller and sets the body of req.HTTP. It returns the memory that holds
// the body, or nil if the body is streamed or was not read.
func (h *Handler) openBody(a *answer, r *http.Request, req *Request, op *operation) (b *body, err error) {
	if !op.Public {
		if req.Caller, err = h.guard.Screen(r); err != nil {
			return nil, refusal(err)
		}
	}
	verified, err := sigv4.NewBody(r, op.api.SigningName)
	if err != nil {
		return nil, refusal(err)
	}
	in := req.HTTP
	in.Body, in.ContentLength, in.Trailer = io.NopCloser(verified), verified.Len(), verified.Trailer
	switch {
	case op.Public && (in.ContentLength < 0 || in.ContentLength > maxPublicBody):
		return nil, errTooLarge
	case !op.Public && (verified.Declared() || !h.guard.Decides()):
		if req.Caller, err = h.guard.AuthenticateStream(r, verified, op.api.SigningName); err != nil {
			return nil, refusal(err)
		}
		req.known = true
		if op.StreamBody && in.ContentLength != 0 { // an empty body is verified below, in case Serve does not read it
			if !op.Duplex {
				in.Body = &streamedBody{r.Context(), verified, a.control}
			}
			_ = a.control.SetReadDeadline(time.Now().Add(streamIdle)) // fails only if the connection has no deadlines
			return nil, nil
		}
	}
	if op.Shrink != nil && in.ContentLength > MaxBody {
		if err := h.shrink(a, r, req, op, verified); err != nil {
			return nil, err
		}
	}
	b, fault := h.bodies.read(a.control, in)
	if mismatch, ok := errors.AsType[*auth.Error](verified.Err()); ok && fault != nil {
		return nil, refusal(mismatch)
	} else if fault != nil {
		return nil, fault
	}
	in.Body, in.ContentLength = io.NopCloser(bytes.NewReader(b.buf)), int64(len(b.buf))
	if !op.Public && !req.known {
		err = h.authenticate(req, r, h.guard.Payload(b.buf), op)
	}
	return b, err
}

// decodeBody decodes a JSON body. An empty one has no members.
func (h *Handler) decodeBody(a *answer, r *http.Request, b *body, input *shape.Shape) (shape.Value, error) {
	if len(b.buf) == 0 {
		b.buf = append(b.buf, "{}"...)
	} else if fault := h.bodies.unpack(r, b); fault != nil {
		return shape.Value{}, fault
	}
	v, mismatch, err := a.codec.decode(b.buf, input, &b.arena)
	if err != nil || mismatch != "" {
		return v, &Error{Code: CodeSerialization, Message: cmp.Or(mismatch, b.arena.Overflow(), "The request body is not valid JSON.")}
	}
	return v, nil
}

// streamedBody limits how long a sender may stall, and returns errors that a handler can pass on.
type streamedBody struct {
	ctx     context.Context
	from    *sigv4.Body
	control *http.ResponseController
}

func (s *streamedBody) Close() error { return nil }

func (s *streamedBody) Read(p []byte) (int, error) {
	if s.ctx.Err() != nil {
		return 0, context.Cause(s.ctx)
	}
	if s.from.Err() == nil {
		_ = s.control.SetReadDeadline(time.Now().Add(streamIdle))
	}
	n, err := s.from.Read(p)
	switch _, mismatch := errors.AsType[*auth.Error](err); {
	case err == io.EOF:
		_ = s.control.SetReadDeadline(time.Time{}) // or it would cancel the request while the handler works
	case mismatch:
		err = refusal(err)
	case err != nil:
		err = bodyFault(err)
	}
	return n, err
}

// serveRaw calls Operation.Serve.
func (h *Handler) serveRaw(ctx context.Context, a *answer, op *operation, req *Request) error {
	w := &response{a: a, status: cmp.Or(op.Status, http.StatusOK), audit: h.audit, action: op.action}
	// The server flushes what is left after the handler has returned.
	defer func() { _ = a.control.SetWriteDeadline(writeDeadline(0)) }()
	finished := false
	serve := Events(func(ctx context.Context, _ func(Event) error) error {
		// Reads and writes fail once the caller has lost the right, even if Serve ignores ctx.
		w.ctx = ctx
		if body, ok := req.HTTP.Body.(*streamedBody); ok {
			body.ctx = ctx
		}
		err := op.Serve(ctx, w, req)
		finished = err == nil
		return err
	})
	if !op.Public && !op.PerItem {
		serve = h.watched(serve, req, op)
	}
	if err := serve(ctx, nil); !finished {
		a.w.Header().Del("Content-Encoding") // it was meant for another body
		return err
	}
	w.WriteHeader(w.status)
	return nil
}

// response is the http.ResponseWriter of Operation.Serve. It gives each write a deadline.
type response struct {
	ctx    context.Context
	a      *answer
	status int // unless the handler names another
	audit  *auth.Audit
	action string
}

func (w *response) Header() http.Header { return w.a.w.Header() }

func (w *response) WriteHeader(status int) {
	a := w.a
	if a.begun {
		return
	}
	a.begun, a.raw, a.took = true, true, time.Since(a.since)
	if status >= http.StatusBadRequest {
		a.code = strconv.Itoa(status)
	}
	a.w.WriteHeader(status)
}

func (w *response) Write(p []byte) (n int, err error) {
	err = w.timed(len(p), func() error {
		n, err = w.a.w.Write(p)
		return responseError(err)
	})
	return n, err
}

// ReadFrom lets the server use sendfile for io.CopyN from a file. Each step has its own deadline.
func (w *response) ReadFrom(r io.Reader) (total int64, err error) {
	const step = 2 << 20
	limited, ok := r.(*io.LimitedReader)
	if _, direct := w.a.w.(io.ReaderFrom); !ok || !direct {
		return io.Copy(struct{ io.Writer }{w}, r)
	}
	for n := int64(step); n == step && err == nil; {
		err = w.timed(step, func() (err error) {
			n, err = io.Copy(w.a.w, io.LimitReader(limited.R, min(limited.N, step)))
			total, limited.N = total+n, limited.N-n
			return connectionError(err)
		})
	}
	return total, err
}

// FlushError is for http.ResponseController.
func (w *response) FlushError() error {
	return w.timed(0, func() error { return responseError(w.a.control.Flush()) })
}

// Unwrap lets http.ResponseController set deadlines.
func (w *response) Unwrap() http.ResponseWriter { return w.a.w }

func (w *response) timed(bytes int, write func() error) error {
	if w.ctx.Err() != nil {
		return context.Cause(w.ctx)
	}
	w.WriteHeader(w.status)
	_ = w.a.control.SetWriteDeadline(writeDeadline(int64(bytes)))
	defer func() { _ = w.a.control.SetWriteDeadline(time.Time{}) }() // the handler may be silent for long
	return write()
}
