package mirror

import "github.com/runnel-io/runnel/stream"

// Role is a stream's part in a mirror. It is one of the stream's settings, and zero for most streams.
type Role struct {
	State State `json:"state"`
	// Mirror is the ID of the mirror that created the stream or that it last rejoined, and Source is the Identity
	// of the original. Both stay after a promotion.
	Mirror string `json:"mirror,omitempty"`
	Source string `json:"source,omitempty"`
	// StoppedBy names the mirror that has stopped the stream. It is empty for an operator of this cluster.
	StoppedBy string `json:"stoppedBy,omitempty"`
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

// Copied reports whether a mirror has filled the stream. The positions and arrival times of its copied records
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

// Change makes a transition on behalf of a mirror, or of an operator if by is empty. It can be repeated.
// Only one mirror can stop a stream, or two copies could both take its place.
func (r *Role) Change(from, to State, by string) *stream.Error {
	switch {
	case r.State != from && r.State != to || to == Copying:
		return stream.Errorf(stream.CodeUnavailable, "the role of the stream was changed at the same time")
	case r.State == Stopped && by != "" && by != r.StoppedBy:
		return stream.Errorf(stream.CodeFenced, "the stream has been stopped for another mirror")
	}
	if r.State, r.StoppedBy = to, ""; to == Stopped {
		r.StoppedBy = by
	}
	r.Epoch++
	return nil
}
