package clustertest

import (
	"testing"
	"time"

	"github.com/runnel-io/runnel/keyring"
)

// Keys returns a key ring with the default key.
func Keys(t testing.TB) *keyring.Ring {
	t.Helper()
	ring := &keyring.Ring{}
	if _, err := ring.Create(keyring.DefaultAlias, time.Now()); err != nil {
		t.Fatal(err)
	}
	return ring
}
