package shardlog

import (
	"testing"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

func TestMain(m *testing.M) {
	testenv.PropertyChecks(20)
	m.Run()
}
