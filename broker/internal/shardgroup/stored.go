package shardgroup

// StoredBytes estimates what a new replica of the group would have to copy.
func (g *Group) StoredBytes() int64 {
	var bytes int64
	for _, s := range g.Machine.Segments() {
		bytes += int64(s.Bytes)
	}
	return max(0, bytes-g.Offloader.Stats().EvictedBytes)
}
