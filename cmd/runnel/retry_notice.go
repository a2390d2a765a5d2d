package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/stream"
)

const (
	// firstNoticeAfter is longer than a leader election, so that an ordinary failover prints nothing.
	firstNoticeAfter = 5 * time.Second
	noticeInterval   = 30 * time.Second
	// maxRetryGap is the longest pause between two attempts of one outage. Backoff stops at a second.
	maxRetryGap = 2 * time.Second

	quorumHint = "  Writes need a quorum of the nodes. Check them with \"runnel cluster status\", or stop with Ctrl-C.\n"
)

// retryNotice is a client hook that reports why a command makes no progress. Without it, a put to a
// cluster that has lost its quorum would look hung until its records time out.
//
// A success does not end an outage, because other shards may be writable all the while.
type retryNotice struct {
	w       io.Writer
	command string

	mu          sync.Mutex
	since       time.Time // when the first failed attempt of the outage began
	lastFailure time.Time
	cause       error // of the last failure
	printed     time.Time
	stopped     bool
}

// OnCall implements client.CallHook.
func (n *retryNotice) OnCall(ctx context.Context, c client.Call) (context.Context, func(error)) {
	if c.Method == "GetTopology" { // runs in the background, and the command does not wait for it
		return ctx, nil
	}
	began := time.Now()
	slow := time.AfterFunc(firstNoticeAfter, func() { n.failed(began, nil) })
	return ctx, func(err error) {
		slow.Stop()
		// Throttling is the normal way in which a large input is paced.
		if code := stream.CodeOf(err); err != nil && code.Retryable() && code != stream.CodeThroughputExceeded && !errors.Is(err, context.Canceled) {
			n.failed(began, err)
		}
	}
}

// failed records a failed attempt, or with a nil cause one that is still waiting for its response.
func (n *retryNotice) failed(began time.Time, cause error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if began.Sub(n.lastFailure) > maxRetryGap {
		n.since, n.cause = began, stream.Errorf(stream.CodeUnavailable, "the node has not responded")
	}
	now := time.Now()
	n.lastFailure = now
	if cause != nil {
		n.cause = cause
	}
	if n.stopped || now.Sub(n.since) < firstNoticeAfter || now.Sub(n.printed) < noticeInterval {
		return
	}
	text := fmt.Sprintf("%s: still retrying after %s: %v\n", n.command, now.Sub(n.since).Round(time.Second), n.cause)
	if code := stream.CodeOf(n.cause); n.printed.IsZero() && (code == stream.CodeUnavailable || code == stream.CodeUnknownOutcome) {
		text += quorumHint
	}
	if terminal(n.w) {
		text = "\n" + text // the cursor is at the end of the progress bar
	}
	n.printed = now
	fmt.Fprint(n.w, text)
}

// stop ensures that nothing is written after it returns.
func (n *retryNotice) stop() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.stopped = true
}
