//go:build integration

package testenv

import "testing"

// If the tag went unnoticed, every test that calls IntegrationOnly would be skipped, and pass.
func TestIntegrationTagIsSeen(t *testing.T) {
	if !Integration {
		t.Error("Integration is false in a build with the integration tag")
	}
}
