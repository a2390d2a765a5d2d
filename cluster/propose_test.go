package cluster

import (
	"context"
	"fmt"
	"testing"

	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

// A proposal that may have been committed must not be reported as one that is safe to repeat.
func TestProposeError(t *testing.T) {
	for _, cause := range []error{raftlog.ErrNotLeader, raftlog.ErrStopped, raftlog.ErrQuarantined} {
		wantCode(t, ProposeError(cause), stream.CodeUnavailable, "not the group's leader")
		wantCode(t, ProposeError(fmt.Errorf("%w: %w", raftlog.ErrUnknownOutcome, cause)), stream.CodeUnknownOutcome, "may still take effect")
	}
	wantCode(t, ProposeError(context.DeadlineExceeded), stream.CodeUnknownOutcome, "may still take effect")
}
