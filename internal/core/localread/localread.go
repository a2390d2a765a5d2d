// Package localread holds what the broker and the gRPC API share in order to serve many subscriptions from
// one goroutine: the outcomes of a read that does not wait, and the window of a sweep.
//
// A sweep reads many shards of a stream that are far behind, one after another. Their blocks lie side by
// side in the same packs, so the first reader of a pack loads it whole into a Window, and the others find
// their blocks there. Each shard still follows its own index, so a window changes only where a block's
// bytes come from, and never which blocks are read.
package localread

// Outcome is the result of a read that must wait neither for another node nor for an object store.
type Outcome uint8

const (
	// MustWait means that only a read that may block can make progress, or report the error.
	MustWait Outcome = iota
	// News means that the read has returned an event.
	News
	// CaughtUp means that there are no records, and that the subscription's listener is called when there are.
	CaughtUp
	// Stored means that the subscription is far behind on this node, and suits a sweep.
	Stored
)
