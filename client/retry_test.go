package client

import (
	"testing"
	"time"
)

// The backoff of a long policy must not overflow.
func TestLongRetryPauses(t *testing.T) {
	policy := RetryPolicy{Base: 10 * time.Hour, Max: 20 * time.Hour}
	for n := 1; n < 100; n++ {
		if pause := policy.pause(n); pause <= 0 || pause > min(policy.Max, time.Duration(n)*policy.Base) {
			t.Errorf("pause %d is %v", n, pause)
		}
	}
}
