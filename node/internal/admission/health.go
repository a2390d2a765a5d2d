package admission

import (
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/host/memory"
)

// Conditions reports sustained refusals, which clients hide by retrying.
func Conditions(plan *memory.Plan) health.Source {
	return func() (all []health.Condition) {
		for _, share := range plan.Refusing() {
			all = append(all, health.Condition{
				Kind: health.MemoryShort, Subject: share, Remedy: memory.Remedy,
				Message: "the node keeps refusing clients because its memory for " + share + " is full",
			})
		}
		return all
	}
}
