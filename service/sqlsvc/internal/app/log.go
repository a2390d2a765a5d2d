package app

import (
	"fmt"
	"strings"

	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/internal/aws/logsink"
)

// LogNames returns the log group and log stream of the logging option, which are used in the
// application's own account and region. They are "" if there is no option, or if it names no log stream.
func (d *Definition) LogNames() (group, name string) {
	if d.Logging == nil {
		return "", ""
	}
	_, resource, _ := awsarn.Parse(d.Logging.LogStreamARN, "logs", "log-group:")
	if group, name, ok := strings.Cut(resource, ":log-stream:"); ok {
		return group, name
	}
	return "", ""
}

// Logf writes a message to the application's log, unless the sink is nil.
func (a *Application) Logf(to logsink.Sink, format string, args ...any) {
	if to == nil {
		return
	}
	entry := logsink.Entry{ARN: a.ARN(), Text: fmt.Sprintf(format, args...), System: true}
	if entry.Group, entry.Stream = a.LogNames(); entry.Group != "" {
		if role, bound := a.Roles[a.roleFor(a.Logging.Role)]; bound {
			entry.As = &role
		}
	}
	to.Write(entry)
}
