package restore_test

import (
	"testing"

	"go.uber.org/goleak"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

func TestMain(m *testing.M) {
	testenv.Parallelism(8)
	goleak.VerifyTestMain(m)
}
