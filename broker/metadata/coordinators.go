package metadata

// lastCoordinator returns Settings.LastCoordinator for a new stream. All groups of shards up to that one
// are complete, so a consumer group's row is as durable as its stream.
func (m *Machine) lastCoordinator() (last uint32) {
	if m.topology.Version < VersionRepair {
		return 0
	}
	for g := m.sys.founding + 1; g <= m.sys.groups; g++ {
		if m.sys.kinds.KindOf(g) != KindShards {
			continue
		}
		if !m.sys.ready[g-1] || !m.topology.Complete(g) {
			break
		}
		last = g
	}
	return last
}
