package mirror

import "github.com/runnel-io/runnel/stream"

// Role is a stream's part in a mirror. It is one of the stream's settings, and zero for most streams.
type Role struct {
	State State `json:"state"`
	// Mirror is the ID of the mirror that created the stream, and Source is the Identity of the original.
	// Both stay after a promotion.
	Mirror string `json:"mirror,omitempty"`
	Source string `json:"source,omitempty"`
	// Epoch rises with each change of State, so that the shards can ignore a late command.
	Epoch uint32 `json:"epoch,omitempty"`
}

// State says who may add records to a stream.
type State uint8

// The states of a stream. The values are stored.
const (
	Writable State = iota
	Copying        // only its mirror
	Stopped        // nobody, because a copy in another cluster takes its place
)

// Copied reports whether a mirror created the stream. The positions and arrival times of its copied records
// are ordered only within each shard, not across the shards of a data group.
func (r Role) Copied() bool { return r.Mirror != "" }

// ReadOnly returns the error for a put or a reshard, or nil if the state allows them. subject names the stream.
func (s State) ReadOnly(subject string) *stream.Error {
	switch s {
	case Copying:
		return stream.Errorf(stream.CodeInUse, `%s is a read-only copy. Use its source, or run "runnel mirror promote".`, subject)
	case Stopped:
		return stream.Errorf(stream.CodeInUse, "%s is read-only, because its mirror in another cluster is taking its place. Use that cluster.", subject)
	}
	return nil
}
