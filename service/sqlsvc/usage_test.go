package sqlsvc

import (
	"testing"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/runner"
)

// An application that stops needs the lock, so it would hang.
func TestPanicReleasesTheUsageLock(t *testing.T) {
	var u usageReporter
	defer func() {
		if recover() == nil || !u.mu.TryLock() {
			t.Error("want a panic that leaves the lock free")
		}
	}()
	u.reportAll(func() []runner.Activity { panic("planted") })
}
