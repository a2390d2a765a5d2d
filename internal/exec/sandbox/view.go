package sandbox

import "os"

// A View gives an Application a private /tmp, which is the Write directory of its Policy, and further
// directories in /var. All other files are read-only. It needs a mount namespace; see CheckViews.
//
// The paths of the Policy are the machine's, and those of the command are the view's. What the Policy
// grants below the machine's /tmp appears at the same path in the private one.
type View struct {
	// Var maps names in /var to the directories that appear there.
	Var map[string]string
	// Opt, which needs HasOpt, is a directory whose files appear in /opt, beside what the Policy grants there.
	Opt string
	// Links lists paths whose symbolic links must also work if they lie in the machine's /tmp or /opt.
	Links []string
}

// HasOpt reports whether the machine has a directory /opt, which a View can cover but not create.
func HasOpt() bool {
	info, err := os.Lstat("/opt")
	return err == nil && info.IsDir()
}

// ViewRemedy tells an operator what to do if CheckViews fails.
const ViewRemedy = "on Linux, allow the node user and mount namespaces (docs/services/functions/runtimes.md); or use $TMPDIR and $LAMBDA_TASK_ROOT in handlers"
