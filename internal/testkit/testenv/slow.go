package testenv

import "testing"

// Race reports whether the test binary was built with the race detector.
func Race() bool { return raceDetector }

// Slow skips the test with -short, which CI passes to the integration tier. `make test-all` runs it.
// The message begins with "slow:", the only reason for a skip that .ci/unskipped accepts.
func Slow(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("slow: runs without -short")
	}
}

// SlowUnderRace is like Slow, but only under the race detector, which makes models, simulations and
// tests that move much data ten times slower. CI still runs the test without the detector.
func SlowUnderRace(t testing.TB) {
	t.Helper()
	if Race() {
		Slow(t)
	}
}
