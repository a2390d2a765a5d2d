// Package kept describes what a cluster keeps so that the deletion of a stream or a cut of its retention can be undone.
package kept

import (
	"time"

	"github.com/runnel-io/runnel/stream"
)

// MaxPeriod is the longest retention, beyond which nothing would be left to keep.
const MaxPeriod = stream.MaxRetentionHours * time.Hour

// Data is a deleted stream, or the records of a live one that a shorter retention hides.
type Data struct {
	Stream  stream.StreamID
	Name    string // the full name that the stream has or had
	Deleted bool

	CreatedMs int64
	// SinceMs is the time of the deletion or of the latest cut, and UntilMs that of the purge at the latest.
	SinceMs, UntilMs int64
	OpenShards       int
	// RetentionHours is the stream's retention once the deletion or the cut is undone.
	RetentionHours int
}
