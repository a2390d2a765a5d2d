package ledger

import (
	"slices"
	"testing"

	"github.com/runnel-io/runnel/internal/core/damage"
)

func TestManyGapsOfOneStreamHideNoOther(t *testing.T) {
	lost := append(slices.Repeat([]damage.Gap{{Stream: "many"}}, 1000), damage.Gap{Stream: "few"})
	if got := listed(lost); len(got) > maxGaps || got[len(got)-1].Stream != "few" {
		t.Errorf("listed %v", got)
	}
}
