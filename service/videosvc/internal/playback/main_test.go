package playback

import (
	"testing"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

func TestMain(m *testing.M) {
	testenv.SeedProperties()
	m.Run()
}
