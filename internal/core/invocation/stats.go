package invocation

// Stats describes the deduplication of SDK retries on one node.
type Stats struct {
	// Enabled is false if the node's switch is off, or the cluster has not been finalized.
	Enabled bool
	// WindowMs is for how long the node's replicas remember a call; 0 unless Enabled.
	WindowMs int64
	// Bytes is the memory that the remembered calls take.
	Bytes int64
	// Avoided counts the records that were sent again and not stored again.
	Avoided uint64
	// Unchecked counts the requests that went ahead although an earlier attempt could not be ruled out, because a
	// group was unavailable.
	Unchecked uint64
}
