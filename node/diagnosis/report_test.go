package diagnosis

import (
	"slices"
	"testing"
	"time"
)

func TestMissingPrivatePathsAreAWarning(t *testing.T) {
	want := func(f Finding) bool {
		return f.Result == Warn && f.Seen == "functions on the node have no /tmp and no /var/task: forbidden"
	}
	if got := Standalone(Report{NoPrivatePaths: "forbidden"}, time.Now()); !slices.ContainsFunc(got, want) {
		t.Errorf("got %+v", got)
	}
}
