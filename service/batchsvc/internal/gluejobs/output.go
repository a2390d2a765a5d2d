package gluejobs

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/internal/aws/logsink"
	"github.com/runnel-io/runnel/service/batchsvc/internal/runs"
)

const (
	// A script waits for Logs after each burstBytes of output, because a full buffer would drop lines.
	burstBytes   = 512 << 10
	lineOverhead = 160 // estimates the memory of a buffered line beside its text
	drainTimeout = 5 * time.Second
)

// logStore is env.Logs on a node that runs the logs service.
type logStore interface {
	logsink.Sink
	Drain(context.Context, logsink.Entry)
}

// logGroup returns the prefix of the names of a run's two log groups.
func (s *settings) logGroup() string {
	if s.Command == commandPython {
		return "/aws-glue/python-jobs"
	}
	return "/aws-glue/jobs"
}

// output writes a script's lines to a log stream.
type output struct {
	logsink.Lines
	logs     logStore // nil discards the lines
	entry    logsink.Entry
	buffered int
}

func (s *Service) openOutput(ctx context.Context, r *runs.Run, sp *spec, suffix, id string) *output {
	o := &output{entry: logsink.Entry{ARN: ARN(r.Realm, r.Name), Group: sp.logGroup() + suffix, Stream: id, As: sp.Role}}
	o.logs, _ = s.env.Logs.(logStore)
	o.Emit = func(text string, _ int) {
		if o.logs == nil {
			return
		}
		o.entry.Text = text + "\n" // an event cannot be empty, but a line can
		o.logs.Write(o.entry)
		if o.buffered += len(text) + lineOverhead; o.buffered >= burstBytes {
			o.drain(ctx)
		}
	}
	return o
}

func (o *output) drain(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, drainTimeout)
	defer cancel()
	if o.buffered = 0; o.logs != nil {
		o.logs.Drain(ctx, o.entry)
	}
}

// closeOutputs makes all lines readable before the run's end is, even if the run was stopped.
func closeOutputs(ctx context.Context, outputs ...*output) {
	if ctx.Err() != nil { // the node may be shutting down, and must still record the run
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
	}
	for _, o := range outputs {
		o.Flush()
		o.drain(ctx)
	}
}
