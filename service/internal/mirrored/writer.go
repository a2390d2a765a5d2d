package mirrored

import (
	"context"

	"github.com/runnel-io/runnel/stream"
)

// Writer is a Kind whose resources write to streams. A planned promotion stops such a stream only after
// AwaitStop has returned for its writers, so that no output is in flight between the clusters.
type Writer interface {
	// Writes returns the outputs of this cluster's standbys whose originals are running.
	Writes(ctx context.Context) ([]Write, error)
}

// Write is one output of a standby.
type Write struct {
	Name string          // of the resource
	From stream.StreamID // the copy that it reads
	To   string          // the full name of a stream, which need not exist
}
