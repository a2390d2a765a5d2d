package dispatch

import "github.com/runnel-io/runnel/internal/host/memory"

// UseShare makes the payloads of all queues count against a share of the node's memory. Call it
// before the Manager is used.
func (m *Manager) UseShare(share *memory.Share) { m.budget.UseShare(share) }
