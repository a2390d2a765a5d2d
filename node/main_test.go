package node

import (
	"testing"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

func TestMain(m *testing.M) {
	testenv.Parallelism(8)
	m.Run()
}
