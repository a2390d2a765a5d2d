package snapshot

import (
	"testing"

	"github.com/runnel-io/runnel/internal/testenv"
)

func TestMain(m *testing.M) {
	testenv.SeedProperties()
	m.Run()
}
