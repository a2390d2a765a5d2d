package awsapi

import (
	"bytes"
	"fmt"
	"net/http"

	"github.com/runnel-io/runnel/api/awsapi/internal/query"
	"github.com/runnel-io/runnel/api/awsapi/shape"
)

// serveForm serves a request in the Query protocol. The operation is named in the body, so the
// caller is authenticated before it is known.
func (h *Handler) serveForm(a *answer, r *http.Request, services []*api) {
	unknown := services[0].unknown
	if caller, err := h.guard.Screen(r); err != nil {
		err = explainQuery(r, r.Body, refusal(err))
		discard(a.control, r)
		h.rejectCaller(a, &Request{Caller: caller}, unknown, err)
		return
	}
	b, fault := h.bodies.read(a.control, r)
	if fault != nil {
		a.fail(fault)
		return
	}
	req := &Request{}
	defer func() { h.bodies.release(b, req.held) }()
	// Outside strict mode an unserved action is reported first, because SDKs send some of them unsigned.
	denied := explainQuery(r, bytes.NewReader(b.buf), h.authenticate(req, r, h.guard.Payload(b.buf), unknown))
	if denied != nil && h.guard.Decides() {
		h.rejectCaller(a, req, unknown, denied)
		return
	}
	op, form, fault := h.parseForm(r, b, services)
	if fault != nil {
		a.fail(fault)
		return
	}
	a.speak(op.api)
	if denied != nil {
		h.rejectCaller(a, req, op, denied)
		return
	}
	a.operation = op.metric
	defer h.audited(a, req, op)
	b.arena.Allow(min(op.MaxValues, len(b.buf)/bytesPerValue))
	v, err := form.Decode(op.Input, &b.arena)
	if err != nil {
		a.fail(&Error{Code: CodeSerialization, Message: err.Error()})
		return
	}
	req.Struct = shape.StructOf(op.Input, v)
	h.execute(a, r, req, op, v)
}

// parseForm returns the parameters in the URL and the body, and the operation that they name.
func (h *Handler) parseForm(r *http.Request, b *body, services []*api) (*operation, query.Form, *Error) {
	if fault := h.bodies.unpack(r, b); fault != nil {
		return nil, nil, fault
	}
	form, err := query.Form(nil).Parse([]byte(r.URL.RawQuery))
	if err == nil {
		form, err = form.Parse(b.buf)
	}
	if err != nil {
		return nil, nil, &Error{Code: CodeSerialization, Message: err.Error()}
	}
	action, version := form.Get("Action"), form.Get("Version")
	for _, s := range services {
		if op := s.actions[action]; op != nil && s.Version == version {
			return op, form, nil
		}
	}
	return nil, nil, &Error{Code: CodeUnknownOperation, Message: fmt.Sprintf("Runnel does not serve the action %.100q in API version %.100q.", action, version)}
}
