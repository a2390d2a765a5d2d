package node_test

import (
	"slices"
	"testing"
	"time"

	"github.com/runnel-io/runnel/node/diagnosis"
)

func TestMissingPrivatePathsAreAWarning(t *testing.T) {
	want := func(f diagnosis.Finding) bool {
		return f.Result == diagnosis.Warn && f.Seen == "functions on the node have no /tmp and no /var/task: forbidden"
	}
	if got := diagnosis.Standalone(diagnosis.Report{NoPrivatePaths: "forbidden"}, time.Now()); !slices.ContainsFunc(got, want) {
		t.Errorf("got %+v", got)
	}
}
