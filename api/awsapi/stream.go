package awsapi

import (
	"bufio"
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/runnel-io/runnel/api/awsapi/eventstream"
	"github.com/runnel-io/runnel/api/awsapi/shape"
)

// Events sends the events of a streaming answer, and returns when that is over. It is called
// once, and ctx ends when the client has gone or the node stops. An error is told to the
// client as the last event.
//
// A send returns when the event is on its way, so that nothing which it views is needed any
// more. Its error means that the client takes no more: Events returns it.
type Events func(ctx context.Context, send func(Event) error) error

// Event is a part of a streaming answer. It is encoded like the request.
type Event struct {
	Type string // the member of the event stream in the model
	Body shape.Reply
}

const typeEvents = "application/vnd.amazon.eventstream"

// sentPause is how long a stream over HTTP/1.1 waits before it begins. To aws-sdk-go-v2 on the
// same machine the first event could come before it has seen its request to be sent: it
// then closes the connection.
const sentPause = 10 * time.Millisecond

func (a *answer) beginEvents(op *operation) {
	a.exceptions = op.Exceptions
	a.begin(http.StatusOK, typeEvents, unbounded)
}

// stream sends events until there are no more.
func (h *Handler) stream(a *answer, r *http.Request, events Events) {
	ctx, cancel := context.WithCancel(h.trace.Carried(r.Context()))
	defer cancel()
	if h.stopping != nil {
		go func() {
			select {
			case <-h.stopping:
				cancel()
			case <-ctx.Done():
			}
		}()
	}
	if r.ProtoMajor == 1 {
		time.Sleep(sentPause)
	}
	f := frames{answer: a}
	// Clients take nothing else first.
	if f.err = f.send(func(shape.Out) {}, typed("event", ":event-type", "initial-response")); f.err != nil {
		cancel()
	}
	err := events(ctx, func(e Event) error {
		if f.err == nil {
			f.err = f.send(e.Body, typed("event", ":event-type", e.Type))
		}
		return f.err
	})
	switch {
	case f.err != nil:
		h.logger.Debug("cannot send events", "request", a.id, "operation", a.operation, "error", f.err)
	case err != nil && ctx.Err() == nil:
		f.fail(h.told(a, err))
	}
}

// frames sends messages, each at once.
type frames struct {
	answer *answer
	to     eventstream.Writer
	err    error // the first of sending
}

func typed(kind, name, value string) []eventstream.Header {
	return []eventstream.Header{{Name: ":message-type", Value: kind}, {Name: name, Value: value}}
}

// gatherers make one write of a message that is not long. Each write to a stream of HTTP/2 is a frame
// and a system call, and passes three goroutines.
var gatherers = sync.Pool{New: func() any { return bufio.NewWriterSize(nil, 2*encoderBuffer) }}

// send sends a message. Each has a time of its own, in which the client must take it.
func (f *frames) send(payload shape.Reply, headers []eventstream.Header) error {
	a := f.answer
	e := a.codec.measured(payload)
	defer a.codec.put(e)
	_ = a.control.SetWriteDeadline(writeDeadline(e.Len())) // the error would be that the connection knows none
	whole := gatherers.Get().(*bufio.Writer)
	defer func() { whole.Reset(nil); gatherers.Put(whole) }()
	whole.Reset(a)
	f.to.W = whole
	headers = append(headers, eventstream.Header{Name: ":content-type", Value: a.codec.media})
	if err := f.to.Begin(e.Len(), headers...); err != nil {
		return err
	}
	if err := e.send(&f.to, payload); err != nil {
		return err
	}
	if err := cmp.Or(f.to.End(), whole.Flush()); err != nil {
		return err
	}
	err := a.control.Flush()
	_ = a.control.SetWriteDeadline(time.Time{}) // silence is no offence
	return err
}

// fail sends an error as the last message.
func (f *frames) fail(e *Error) {
	f.answer.code = e.Code
	name := e.Code
	if name == CodeInternalFailure {
		name = "InternalFailureException" // as the model spells it
	}
	if slices.Contains(f.answer.exceptions, e.Code) || e.Code == CodeInternalFailure {
		f.err = f.send(func(o shape.Out) { o.Text("message", e.Message) }, typed("exception", ":exception-type", name))
		return
	}
	headers := typed("error", ":error-code", name)
	text := strings.ToValidUTF8(e.Message[:min(len(e.Message), eventstream.MaxValue)], "")
	f.err = f.send(func(shape.Out) {}, append(headers, eventstream.Header{Name: ":error-message", Value: text}))
}
