package mover

import (
	"fmt"

	"github.com/runnel-io/runnel/internal/host/health"
)

// reportLost raises the alarm for slots without a complete copy, or clears it if there are none.
func (m *Mover) reportLost(lost []uint32) {
	if len(lost) == 0 {
		m.alarm.Store(nil)
		return
	}
	alarm := &health.Condition{
		Kind: health.RecordsLost, Subject: "the key-value store", Remedy: "restore a backup",
		Message: fmt.Sprintf("the recovered replicas have no complete copy of the key-value slots %v, "+
			"so the tables, queues and other state of services in them are unavailable", lost),
	}
	if m.alarm.Swap(alarm) == nil {
		m.cluster.Logger().Error("key-value slots have no complete copy; restore a backup", "slots", lost)
	}
}

// conditions is a health.Source.
func (m *Mover) conditions() []health.Condition {
	if alarm := m.alarm.Load(); alarm != nil {
		return []health.Condition{*alarm}
	}
	return nil
}
