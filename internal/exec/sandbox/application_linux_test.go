package sandbox

import (
	"testing"

	"golang.org/x/sys/unix"
)

// A recent kernel never gets these rules, so the test applies them directly. Signal 0 only checks permission.
func TestSignalRulesOfOlderKernels(t *testing.T) {
	results := make(chan []error)
	go onDisposableThread(func() {
		results <- []error{
			unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0), restrictSystemCalls(signalRules(scopedSignalsVersion-1, unix.Getpid())),
			unix.Kill(unix.Getpid(), 0), unix.Tgkill(unix.Getpid(), unix.Gettid(), 0),
		}
	})
	if got := <-results; got[0] != nil || got[1] != nil || got[2] != unix.EPERM || got[3] != unix.EPERM {
		t.Errorf("got %v, want two successes and two denials", got)
	}
}
