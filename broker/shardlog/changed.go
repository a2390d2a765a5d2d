package shardlog

// Changed is closed when something more is published, of whichever shard.
func (m *Machine) Changed() <-chan struct{} {
	for {
		if c := m.changed.Load(); c != nil {
			return *c
		}
		if c := make(chan struct{}); m.changed.CompareAndSwap(nil, &c) {
			return c
		}
	}
}

// tell is called when all is published.
func (m *Machine) tell() {
	if c := m.changed.Swap(nil); c != nil {
		close(*c)
	}
}
