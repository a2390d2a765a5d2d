package function

import (
	"context"
	"crypto/rand"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/runnel-io/runnel/delivery/processing"
)

// runtimeAPI is the Runtime API of AWS Lambda, for one process.
type runtimeAPI struct {
	calls     chan *call // to the process
	initError atomic.Pointer[string]

	mu      sync.Mutex
	current *call // that it works on
}

// call is an event on its way through a process.
type call struct {
	id       string
	function processing.Function
	event    []byte
	deadline string // milliseconds since 1970
	result   chan result
}

type result struct {
	answer []byte
	err    error
}

func newCall(ctx context.Context, f processing.Function, event []byte) *call {
	c := &call{id: rand.Text(), function: f, event: event, result: make(chan result, 1)}
	if at, ok := ctx.Deadline(); ok {
		c.deadline = strconv.FormatInt(at.UnixMilli(), 10)
	}
	return c
}

func newRuntimeAPI() *runtimeAPI { return &runtimeAPI{calls: make(chan *call)} }

func (a *runtimeAPI) handler() http.Handler {
	const root = "/2018-06-01/runtime/"
	m := http.NewServeMux()
	m.HandleFunc("GET "+root+"invocation/next", a.next)
	m.HandleFunc("POST "+root+"invocation/{id}/response", func(w http.ResponseWriter, r *http.Request) {
		a.finish(w, r, func(body []byte) result { return result{answer: body} })
	})
	m.HandleFunc("POST "+root+"invocation/{id}/error", func(w http.ResponseWriter, r *http.Request) {
		a.finish(w, r, func(body []byte) result { return result{err: failed("the function failed: %.500s", body)} })
	})
	m.HandleFunc("POST "+root+"init/error", func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(io.LimitReader(r.Body, 500)) // as much of the reason as there is
		reason := strings.ToValidUTF8(string(body), "?")
		a.initError.Store(&reason)
		w.WriteHeader(http.StatusAccepted)
	})
	return m
}

// next gives the process an event as soon as there is one.
func (a *runtimeAPI) next(w http.ResponseWriter, r *http.Request) {
	var c *call
	select {
	case c = <-a.calls:
	case <-r.Context().Done():
		return
	}
	a.mu.Lock()
	a.current = c
	a.mu.Unlock()
	h := w.Header()
	h.Set("Content-Type", "application/json")
	h.Set("Lambda-Runtime-Aws-Request-Id", c.id)
	h.Set("Lambda-Runtime-Invoked-Function-Arn", c.function.ARN)
	h.Set("Lambda-Runtime-Deadline-Ms", c.deadline)
	_, _ = w.Write(c.event) // a process that does not get it gives no answer
}

// finish takes what has become of the event that the process works on.
func (a *runtimeAPI) finish(w http.ResponseWriter, r *http.Request, read func([]byte) result) {
	a.mu.Lock()
	c := a.current
	if c == nil || c.id != r.PathValue("id") {
		a.mu.Unlock()
		http.Error(w, "{\"errorType\":\"InvalidRequestID\",\"errorMessage\":\"no invocation with this request ID is in progress\"}", http.StatusBadRequest)
		return
	}
	a.current = nil
	a.mu.Unlock()
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, processing.MostBytes))
	if err != nil {
		c.result <- result{err: failed("cannot read the function's response: %w", err)}
		http.Error(w, "{\"errorType\":\"RequestEntityTooLarge\",\"errorMessage\":\"the response is too large\"}", http.StatusRequestEntityTooLarge)
		return
	}
	c.result <- read(body)
	w.WriteHeader(http.StatusAccepted)
}
