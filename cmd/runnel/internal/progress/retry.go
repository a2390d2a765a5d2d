package progress

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/core/caps"
	"github.com/runnel-io/runnel/stream"
)

const (
	// firstNoticeAfter is longer than a leader election, so that an ordinary failover prints nothing.
	firstNoticeAfter = 5 * time.Second
	noticeInterval   = 30 * time.Second
	slowLookup       = 1500 * time.Millisecond // less than a node waits for a leader
	// maxRetryGap is the longest pause between two attempts of one outage. Backoff stops at a second.
	maxRetryGap = 2 * time.Second

	quorumHint = "  Writes need a quorum of the nodes. Check them with \"runnel cluster status\", or stop with Ctrl-C.\n"
)

// RetryNotice is a client hook that reports why a command makes no progress. Without it, a put to a
// cluster that has lost its quorum would look hung until its records time out.
//
// A success does not end an outage, because other shards may be writable all the while.
type RetryNotice struct {
	w       io.Writer
	command string

	mu          sync.Mutex
	since       time.Time // when the first failed attempt of the outage began
	lastFailure time.Time
	cause       error // of the last failure
	printed     time.Time
	explained   bool // the last notice had a cause other than errSlow
	stopped     bool
}

// NewRetryNotice returns a RetryNotice whose lines begin with the name of a command.
func NewRetryNotice(w io.Writer, command string) *RetryNotice {
	return &RetryNotice{w: w, command: command}
}

// OnCall implements client.CallHook.
func (n *RetryNotice) OnCall(ctx context.Context, c client.Call) (context.Context, func(error)) {
	if c.Method == "GetTopology" { // runs in the background, and the command does not wait for it
		return ctx, nil
	}
	// Without a leader, a lookup waits for one and then succeeds from the node's own copy, so a slow
	// lookup is part of an outage. A put may be slow merely because it is large.
	lookup := c.Method != "Put" && c.Method != "PutDelivery"
	limit := firstNoticeAfter
	if lookup {
		limit = slowLookup
	}
	began := time.Now()
	slow := time.AfterFunc(limit, func() { n.failed(began, errSlow) })
	return ctx, func(err error) {
		if !slow.Stop() && lookup && err == nil {
			n.failed(began, errSlow)
		}
		n.Observe(began, err)
	}
}

// Observe records the result of an attempt. Throttling is no outage: it is how a large input is paced.
// A storage cap is the exception, because it can last for hours.
func (n *RetryNotice) Observe(began time.Time, err error) {
	if code := stream.CodeOf(err); err != nil && code.Retryable() && (code != stream.CodeThroughputExceeded || caps.IsStorageError(err)) && !errors.Is(err, context.Canceled) {
		n.failed(began, err)
	}
}

// errSlow is the cause of an outage until a node reports a better one.
var errSlow = errors.New("the node is slow to respond")

// failed extends the current outage or begins one, and prints a notice if one is due.
func (n *RetryNotice) failed(began time.Time, cause error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if began.Sub(n.lastFailure) > maxRetryGap {
		n.since, n.cause = began, cause
	}
	if !errors.Is(cause, errSlow) {
		n.cause = cause
	}
	now := time.Now()
	n.lastFailure = now
	explained := !errors.Is(n.cause, errSlow)
	if n.stopped || now.Sub(n.since) < firstNoticeAfter || now.Sub(n.printed) < noticeInterval && (n.explained || !explained) {
		return
	}
	text := fmt.Sprintf("%s: still retrying after %s: %v\n", n.command, now.Sub(n.since).Round(time.Second), n.cause)
	if code := stream.CodeOf(n.cause); n.printed.IsZero() && (!explained || code == stream.CodeUnavailable || code == stream.CodeUnknownOutcome) {
		text += quorumHint
	}
	if Terminal(n.w) {
		text = "\n" + text // the cursor may be at the end of a progress bar
	}
	n.printed, n.explained = now, explained
	fmt.Fprint(n.w, text)
}

// Stop ensures that nothing is written after it returns.
func (n *RetryNotice) Stop() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.stopped = true
}
