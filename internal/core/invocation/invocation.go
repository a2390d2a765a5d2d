// Package invocation identifies a put call of an AWS SDK across the SDK's own retries. The identity travels in the
// put's context: from the API to the broker as an Attempt, and from there to the shards' leaders as a Call.
// docs/internals/design/streams.md#retries-of-aws-sdks explains the protocol.
package invocation

import (
	"context"
	"encoding/binary"
	"net/http"
	"strconv"
	"strings"
)

// The headers in which an SDK names a call and numbers its attempts.
const (
	IDHeader      = "Amz-Sdk-Invocation-Id"
	RequestHeader = "Amz-Sdk-Request" // as in "attempt=2; max=3"
)

// maxIDBytes leaves room for a UUID, which is what SDKs send.
const maxIDBytes = 128

// Attempt is what one request says about the call that it belongs to.
type Attempt struct {
	Principal string
	ID        string
	Number    uint16 // from 1
}

// Parse returns the attempt that a request's headers name, without its principal. It reports false unless both
// headers are present once and are valid, and the request is then an ordinary put.
func Parse(h http.Header) (a Attempt, ok bool) {
	ids, requests := h[IDHeader], h[RequestHeader]
	if len(ids) != 1 || len(requests) != 1 || ids[0] == "" || len(ids[0]) > maxIDBytes {
		return a, false
	}
	for pair := range strings.SplitSeq(requests[0], ";") {
		if text, found := strings.CutPrefix(strings.TrimSpace(pair), "attempt="); found {
			number, err := strconv.ParseUint(text, 10, 16)
			return Attempt{ID: ids[0], Number: uint16(number)}, err == nil && number > 0
		}
	}
	return a, false
}

// ID is the same for all attempts of a call, and differs between principals, invocation IDs and contents.
type ID struct {
	Hi uint64 `json:"Hi"`
	Lo uint64 `json:"Lo"`
}

// Call identifies one request while nodes store its records.
type Call struct {
	ID      ID
	Attempt uint16
	// Nonce is drawn when the request reaches the cluster. It distinguishes a node that sends the request's
	// records again from a client that repeats the request.
	Nonce uint64
	// Indexes holds, for each record of a put, its index in the request.
	Indexes []uint16
	// Repeated receives, for each record of a forwarded put, whether an earlier attempt had stored it.
	Repeated []bool
}

var be = binary.BigEndian

// Part returns the identity of some of the put's records, which are named by their places in the put.
func (c *Call) Part(places []int32) *Call {
	part := &Call{ID: c.ID, Attempt: c.Attempt, Nonce: c.Nonce, Indexes: make([]uint16, len(places)), Repeated: make([]bool, len(places))}
	for i, place := range places {
		part.Indexes[i] = c.Indexes[place]
	}
	return part
}

type (
	attemptKey struct{}
	callKey    struct{}
)

// WithAttempt returns a context for the one put that stores the request's records.
func WithAttempt(ctx context.Context, a *Attempt) context.Context {
	return context.WithValue(ctx, attemptKey{}, a)
}

// AttemptFrom returns what was passed to WithAttempt, or nil.
func AttemptFrom(ctx context.Context) *Attempt {
	a, _ := ctx.Value(attemptKey{}).(*Attempt)
	return a
}

// WithCall returns a context for a put that one node forwards to another.
func WithCall(ctx context.Context, c *Call) context.Context {
	return context.WithValue(ctx, callKey{}, c)
}

// CallFrom returns what was passed to WithCall, or nil.
func CallFrom(ctx context.Context) *Call {
	c, _ := ctx.Value(callKey{}).(*Call)
	return c
}
