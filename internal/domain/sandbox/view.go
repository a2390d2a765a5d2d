package sandbox

// A View gives an Application a private /tmp, which is the Write directory of its Policy, and further
// directories in /var. All other files are read-only. It needs a mount namespace; see CheckViews.
//
// The paths of the Policy are the machine's, and those of the command are the view's. What the Policy
// grants below the machine's /tmp appears at the same path in the private one.
type View struct {
	// Var maps names in /var to the directories that appear there.
	Var map[string]string
	// Links lists paths whose symbolic links must also work if they lie in the machine's /tmp.
	Links []string
}

// ViewRemedy tells an operator what to do if CheckViews fails.
const ViewRemedy = "on Linux, allow the node user and mount namespaces (docs/functions/runtimes.md); or use $TMPDIR and $LAMBDA_TASK_ROOT in handlers"
