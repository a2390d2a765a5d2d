// Package logsink carries the logs that belong to a user's resource, such as the output of a function
// or the errors of a delivery stream. The node's own log is for its operator and uses log/slog.
//
// A service writes to the Sink in service.Env, and names the resource by its ARN:
//
//	logsink.Printf(env.Logs, arn, "cannot read %s: %v", key, err)
//
// A service that also keeps entries for an API of its own combines both sinks with Tee. Lines turns
// the output of a process into the texts of entries.
package logsink

import (
	"fmt"

	"github.com/runnel-io/runnel/internal/aws/principal"
)

// Entry is one message of a resource.
type Entry struct {
	ARN       string // of the resource, without a version or alias
	RequestID string // of the invocation; empty outside one
	// Text may quote records, so a Sink must protect it like the records themselves. It may have
	// several lines and any length.
	Text string
	// System is set if Runnel wrote the text, and not the user's code.
	System bool

	// Group and Stream name the log group and log stream, in the account and region of the ARN. Each
	// defaults to the name that AWS uses for the resource.
	Group, Stream string
	// As is the resource's role, which then needs the rights to write the entry. It must not be modified.
	As *principal.Principal
}

// Sink receives entries. Where a Sink is optional, nil discards them.
type Sink interface {
	// Write is safe for concurrent use. Its callers hold locks and process records, so it must neither
	// block nor call back into a service. A Sink that has no room drops entries.
	Write(Entry)
}

// Func is a function that is a Sink.
type Func func(Entry)

// Write implements Sink.
func (f Func) Write(e Entry) { f(e) }

// Tee returns a Sink that writes to each of the sinks that is not nil.
func Tee(sinks ...Sink) Sink {
	return Func(func(e Entry) {
		for _, s := range sinks {
			if s != nil {
				s.Write(e)
			}
		}
	})
}

// Printf writes a message of Runnel about a resource, unless s is nil.
func Printf(s Sink, arn, format string, args ...any) {
	if s != nil {
		s.Write(Entry{ARN: arn, Text: fmt.Sprintf(format, args...), System: true})
	}
}
