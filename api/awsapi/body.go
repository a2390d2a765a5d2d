package awsapi

import (
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/internal/host/memory"
)

const (
	// MaxBody is how long a request body may be: base64 of the largest PutRecords,
	// and room for keys.
	MaxBody = 16 << 20

	// budgetPatience is how long a request waits for memory before it is told to
	// come back.
	budgetPatience = time.Second

	// A body of more than largeBody bytes needs a turn. Otherwise many large ones would each
	// hold a part of the memory and wait for the rest. A body of known length waits for its
	// turn once earnest bytes have arrived. So waiting bodies hold little, and a client that
	// sends nothing gets no turn.
	largeBody = 1 << 20
	earnest   = 256 << 10

	// firstStep is how much of a body is read first.
	firstStep = 4 << 10

	// firstGrace is how long a request without any of its body may last.
	firstGrace = 3 * time.Second

	// Each step of a body must arrive within bodyGrace and the time that bodyRate gives it.
	bodyGrace = 10 * time.Second
)

// body is the memory of one request: its bytes and its values.
type body struct {
	buf     []byte
	arena   shape.Arena
	charged int64 // to the budget
	turn    *turn // of a large one
	whole   bool  // it has come as it was sent
	control *http.ResponseController
	upload  *upload // while it arrives
}

// bodies hands out memory for requests and bounds how much is out.
type bodies struct {
	budget *memory.Share
	total  int64
	turns  *turns    // three quarters of the budget are for large bodies
	pool   sync.Pool // of *body

	uploads uploads
}

func newBodies(budget *memory.Share) *bodies {
	return &bodies{
		budget: budget, total: budget.Max(),
		turns: newTurns(func() int64 { return budget.Capacity() * 3 / 4 }),
		pool:  sync.Pool{New: func() any { return new(body) }},
	}
}

var (
	// errTooLarge tells that a body is longer than MaxBody.
	errTooLarge = &Error{Status: http.StatusRequestEntityTooLarge}
	errTooBusy  = &Error{Code: CodeServiceUnavailable, Message: messageTooBusy, Status: http.StatusServiceUnavailable}
)

// read reads a request's body into memory that is charged until release. Who sends
// nothing holds nothing.
func (bs *bodies) read(control *http.ResponseController, r *http.Request) (*body, *Error) {
	if r.ContentLength > MaxBody {
		return nil, errTooLarge
	}
	var first [1]byte
	n, err := io.ReadFull(r.Body, first[:])
	if err != nil && (r.ContentLength > 0 || !errors.Is(err, io.EOF)) {
		return nil, bodyFault(err)
	}
	b := bs.pool.Get().(*body)
	b.buf, b.control = append(b.buf[:0], first[:n]...), control
	if n > 0 {
		if fault := bs.receive(r, b); fault != nil {
			bs.release(b, false)
			return nil, fault
		}
		bs.settle(b)
	}
	b.whole = true
	b.turn.arrived()
	if !compressed(r) {
		b.turn.shrink(b.charged)
	}
	// The connection is watched while the operation runs; that may take its time.
	_ = control.SetReadDeadline(time.Time{})
	return b, nil
}

// receive is fill for a body that loses its memory if it stalls while other requests need that.
func (bs *bodies) receive(r *http.Request, b *body) *Error {
	ctx, u := bs.uploads.Begin(r, b.control)
	b.upload = u
	fault := bs.fill(ctx, r, b)
	bs.uploads.End(u)
	b.upload = nil
	if u.Evicted() {
		_ = b.control.SetReadDeadline(time.Now().Add(-time.Second)) // the server must not wait for the rest of the body
		return errTooBusy
	}
	return fault
}

// discard reads the body of a request that is rejected for its headers, without keeping it. A client
// that is still sending would otherwise see a reset connection instead of the error.
func discard(control *http.ResponseController, r *http.Request) {
	if r.Header.Get("Expect") == "" {
		_ = control.SetReadDeadline(time.Now().Add(bodyGrace))
		_, _ = io.CopyN(io.Discard, r.Body, MaxBody) // the response is the same however this ends
	}
}

// fill reads the body, of which one byte is there, step by step. Each step is charged,
// and its time allowed, when all before it have come: so nobody holds more than four times
// what he has sent, beside the first step.
func (bs *bodies) fill(ctx context.Context, r *http.Request, b *body) *Error {
	limit := r.ContentLength
	if limit < 0 {
		limit = MaxBody + 1 // of unknown length: one byte too many tells that it is too long
	}
	for to := min(limit, firstStep); ; to = min(limit, nextStep(to)) {
		announced := to > earnest && r.ContentLength > largeBody
		if announced && !bs.takeTurn(ctx, r, b) || bs.charge(ctx, r, b, to) != nil {
			// What is on its way may still come, so that the answer is read.
			_ = b.control.SetReadDeadline(time.Now().Add(firstGrace))
			return errTooBusy
		}
		have := len(b.buf)
		b.turn.until(b.control, time.Now().Add(bodyGrace+time.Duration(to-int64(have))*time.Second/bodyRate))
		b.buf = slices.Grow(b.buf, int(to)-have)
		n, err := io.ReadFull(b.upload, b.buf[have:to])
		b.buf = b.buf[:have+n]
		switch {
		case r.ContentLength < 0 && (errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)):
			return nil
		case err != nil:
			return bodyFault(err)
		case len(b.buf) > MaxBody:
			return errTooLarge
		case to == limit:
			return nil
		}
	}
}

// nextStep is up to where a body is read after so many bytes.
func nextStep(have int64) int64 {
	if have < earnest {
		return 4 * have
	}
	return 2 * have
}

// charge charges b with so many bytes in all. A large body needs a turn first.
func (bs *bodies) charge(ctx context.Context, r *http.Request, b *body, bytes int64) *Error {
	if bytes > largeBody && !bs.takeTurn(ctx, r, b) || !bs.acquire(ctx, b, bytes-b.charged) {
		return errTooBusy
	}
	b.charged = bytes
	if b.upload != nil {
		b.upload.Hold(bytes)
	}
	return nil
}

// settle gives back what was charged beyond the length of b.
func (bs *bodies) settle(b *body) {
	if extra := b.charged - int64(len(b.buf)); extra > 0 {
		bs.budget.Release(extra)
		b.charged -= extra
	}
}

// takeTurn waits for a turn, unless the body has one.
func (bs *bodies) takeTurn(ctx context.Context, r *http.Request, b *body) bool {
	if b.turn != nil {
		return true
	}
	_ = b.control.SetReadDeadline(time.Time{}) // the time that the sender has stands still meanwhile
	ctx, cancel := context.WithTimeout(ctx, turnPatience)
	defer cancel()
	bytes := r.ContentLength
	if bytes < 0 || compressed(r) {
		bytes = MaxBody // until its size is known
	}
	b.turn = bs.turns.take(ctx, sourceOf(r), bytes, b.control)
	b.upload.Resume()
	if b.whole { // it grows as it is unpacked
		b.turn.arrived()
	}
	return b.turn != nil
}

// acquire waits for memory for a while. The time that the sender has stands still meanwhile.
func (bs *bodies) acquire(ctx context.Context, b *body, n int64) bool {
	// While the pool is empty, bodies that are well under way would otherwise all wait for each other.
	if bs.budget.TryAcquire(n) || (b.turn != nil || b.charged >= earnest) && bs.budget.Overdraw(n) {
		return true
	}
	_ = b.control.SetReadDeadline(time.Time{})
	ctx, cancel := context.WithTimeout(ctx, budgetPatience)
	defer cancel()
	stop := bs.uploads.Wait(n)
	defer stop()
	defer b.upload.Resume()
	return bs.budget.Acquire(ctx, n) == nil
}

// release gives memory back. lost tells that somebody may still look at it: then
// only the charge is given back.
func (bs *bodies) release(b *body, lost bool) {
	const keep = 2 << 20 // larger buffers are too rare to keep
	b.turn.back()
	charged := b.charged
	b.charged, b.control, b.turn, b.whole = 0, nil, nil, false
	if !lost && cap(b.buf) <= keep {
		b.arena.Reset()
		bs.pool.Put(b)
	}
	bs.budget.Release(charged)
}

func bodyFault(err error) *Error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, os.ErrDeadlineExceeded):
		return &Error{Code: codeRequestTimeout, Message: messageBodyTooSlow, Status: http.StatusRequestTimeout}
	}
	return &Error{Code: CodeSerialization, Message: messageBodyCutShort}
}
