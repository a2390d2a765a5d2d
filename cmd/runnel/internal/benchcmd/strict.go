package benchcmd

import (
	"fmt"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
)

// strict reports whether the command may reject input that earlier releases accepted. That is so if it
// uses anything that they lacked, because no existing script then depends on its exit code.
func (b *bench) strict() bool {
	return b.search || len(b.thresholds) > 0 || b.workload.custom() || b.load == "group" || b.load == "delivery" || b.load == "usual"
}

// rejectOrWarn returns a fault of the input as a usage error if strict, and otherwise prints it.
func rejectOrWarn(std cli.Stdio, strict bool, fault error) error {
	switch {
	case fault == nil:
	case strict:
		return cli.Usage("%w", fault)
	default:
		fmt.Fprintf(std.Err, "warning: %v\n", fault)
	}
	return nil
}

// rejectEmpty returns an error if one of the flags has an empty value, which would select the default.
func (b *bench) rejectEmpty(names ...string) error {
	for _, name := range names {
		if b.settings.FromFlag(name) && !b.isChosen(name) {
			return fmt.Errorf("--%s: the value is empty; if it comes from a variable, set that", name)
		}
	}
	return nil
}
