package planted

// Bugs of moves between key-value groups.
const (
	KVFenceIgnored Bug = "kv-fence-ignored" // a group applies transactions to a slot that it has fenced
	KVOldEpoch     Bug = "kv-old-epoch"     // a group obeys a mover that has been replaced
	KVOldCopyRead  Bug = "kv-old-copy-read" // a group serves reads of a slot that has left it
)
