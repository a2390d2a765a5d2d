package testenv

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"
)

// WaitTimeout is how long a test waits for a condition. It is generous because it only ends a test
// that has already gone wrong. A test that asserts how soon something happens uses Within.
const WaitTimeout = time.Minute

// The pause between two checks starts short, so that quick conditions cost nothing, and then grows,
// so that a long wait leaves the processor to the code under test.
const (
	firstPause   = time.Millisecond
	longestPause = 25 * time.Millisecond
)

var errNotYet = errors.New("the condition is false")

// Poll calls check until it returns nil. If ctx ends first, Poll returns check's last error. It is
// the only polling loop of the tests, and works in real time and in a bubble of testing/synctest.
func Poll(ctx context.Context, check func() error) error {
	for pause := firstPause; ; pause = min(2*pause, longestPause) {
		err := check()
		if err == nil {
			return nil
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", ctx.Err(), err)
		}
	}
}

// Within waits until check returns nil, and fails the test if that takes longer than timeout. what
// describes the condition, as in "the stream is active". Call it from the test's goroutine.
func Within(t testing.TB, timeout time.Duration, what string, check func() error) {
	t.Helper()
	// Not t.Context(), which has ended when cleanup functions run.
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	if err := Poll(ctx, check); err != nil {
		t.Fatalf("waited %v until %s: %v", timeout, what, err)
	}
}

// EventuallyNoError is Within with WaitTimeout.
func EventuallyNoError(t testing.TB, what string, check func() error) {
	t.Helper()
	Within(t, WaitTimeout, what, check)
}

// Eventually is EventuallyNoError for a condition that has no error to report.
func Eventually(t testing.TB, what string, holds func() bool) {
	t.Helper()
	Within(t, WaitTimeout, what, func() error {
		if !holds() {
			return errNotYet
		}
		return nil
	})
}
