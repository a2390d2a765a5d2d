package broker

import "github.com/runnel-io/runnel/broker/internal/coordinator"

// GroupCopier returns what a mirror needs to copy consumer groups.
func (b *Broker) GroupCopier() coordinator.Copier { return b.coordinator.Copier() }
