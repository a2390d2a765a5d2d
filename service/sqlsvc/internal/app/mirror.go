package app

import (
	"cmp"

	"github.com/runnel-io/runnel/stream"
)

// Mirror is an application's part in a mirror between two clusters. It is zero for most applications, and
// needs format version 7.
type Mirror struct {
	// Origin is the ID of the application in the cluster where a user created it, once a mirror has updated it here.
	Origin string `json:"origin,omitempty"`
	// Copy marks a standby. It is the stream that it may read, and is cleared by the promotion.
	Copy stream.StreamID `json:"copy,omitempty"`
}

// SharedID is the same for an application and its standbys, over any number of promotions.
func (s Summary) SharedID() string { return cmp.Or(s.Mirror.Origin, s.ID) }

// NoCheckpointReason is the StopReason of a standby until it gets its original's status and checkpoint.
// It is stored and recognized by its text, so it must not change.
const NoCheckpointReason = "The mirror has not copied its checkpoint. After a forced promotion, start it from a time before its last output."
