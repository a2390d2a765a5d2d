// Package definition stores mirrors; see docs/internals/formats/mirrors.md. How far a shard has been copied is not
// stored here, but with the shard.
package definition

import (
	"slices"
	"strings"

	"github.com/runnel-io/runnel/internal/aws/principal"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/runnelsource"
	"github.com/runnel-io/runnel/stream"
)

// MaxStreams keeps a mirror within one row.
const MaxStreams = 500

// ErrTooManyStreams is the error at MaxStreams.
var ErrTooManyStreams = stream.Errorf(stream.CodeLimitExceeded, "a mirror can copy at most %d streams; use several mirrors with narrower patterns", MaxStreams)

// Mirror is stored as JSON.
type Mirror struct {
	ID        string              `json:"id"`
	Name      string              `json:"name"`
	CreatedMs int64               `json:"createdMs"`
	Owner     principal.Principal `json:"owner,omitzero"`
	Cluster   string              `json:"cluster"` // see package restorehold
	Spec      Spec                `json:"spec"`
	// Runnel is nil if the source is read through the Kinesis API. SourceAccount is then unknown.
	Runnel        *runnelsource.Target `json:"runnel,omitempty"`
	SourceAccount string               `json:"sourceAccount,omitempty"`

	// Version rises with each command and each phase, which fences the workers of the previous one.
	Version int64 `json:"version"`
	// SpecVersion rises when connections to the source must be reopened.
	SpecVersion int64 `json:"specVersion"`

	Paused    bool      `json:"paused,omitempty"`
	Phase     Phase     `json:"phase"`
	Promotion Promotion `json:"promotion,omitzero"`
	Streams   []Stream  `json:"streams,omitempty"` // by name
	Gaps      []Gap     `json:"gaps,omitempty"`
}

// Phase is a state of the promotion. It is stored before its work begins, and that work can be repeated.
type Phase string

// The phases.
const (
	Following  Phase = "following"
	CatchingUp Phase = "catching-up" // the source is still untouched
	Draining   Phase = "draining"    // the source may be stopped
	Aborting   Phase = "aborting"    // the source is being restarted
	Committing Phase = "committing"  // copies may be writable, so there is no way back
	Promoted   Phase = "promoted"
)

// Committed reports whether the streams in this phase are no longer copied.
func (p Phase) Committed() bool { return p == Committing || p == Promoted }

// Promotion is the request for a promotion.
type Promotion struct {
	Forced     bool  `json:"forced,omitempty"`
	QuietMs    int64 `json:"quietMs,omitempty"`
	StartedMs  int64 `json:"startedMs"`
	FinishedMs int64 `json:"finishedMs,omitempty"`
	// Streams, unless it is empty, limits the promotion and the mirror's phase to these. It is sorted.
	Streams []string `json:"streams,omitempty"`
	// KeepPaused means that the mirror was paused before this forced promotion of some of its streams.
	KeepPaused bool `json:"keepPaused,omitempty"`
}

// Stream is a selected stream of the source.
type Stream struct {
	Name string `json:"name"`
	// Copy and Identity are zero until the copy has been created.
	Copy     stream.StreamID `json:"copy,omitempty"`
	Identity string          `json:"identity,omitempty"`
	Stop     *Stop           `json:"stop,omitempty"`
	// Fenced means that this mirror may have stopped writes at the source.
	Fenced bool `json:"fenced,omitempty"`
	// Epoch is that of the source's role before the stop. It shows whether another has changed the role since.
	Epoch uint32 `json:"epoch,omitempty"`
	// Records is the number of records in the copy when it was promoted.
	Records uint64 `json:"records,omitempty"`
	// Promotion is set once the stream has been promoted alone.
	Promotion *Promotion `json:"promotion,omitempty"`
	// LeaseTables are the elements of Spec.LeaseTables that have left the mirror with the stream.
	LeaseTables []string `json:"leaseTables,omitempty"`
}

// Retired reports whether the stream exists on neither side, so that nothing is missing.
func (s *Stream) Retired() bool { return s.Copy == 0 && s.Stop != nil && s.Stop.Cause == SourceGone }

// Stopped reports whether the stream has stopped for a cause.
func (s *Stream) Stopped(cause Cause) bool { return s.Stop != nil && s.Stop.Cause == cause }

// DeletedAtSource reports whether the source has no stream of this name, as far as the mirror knows.
func (s *Stream) DeletedAtSource() bool { return s.Stop != nil && *s.Stop == *ErrSourceDeleted }

// JobPartition selects the node that plans for the mirror. It holds no rows.
func (m *Mirror) JobPartition() kv.Partition { return kv.Partition(partition + "/" + m.Name) }

// Stopper names the mirror to a source that it stops. A restored mirror gets another name, because the
// original may have finished the promotion.
func (m *Mirror) Stopper() string { return m.Cluster + "/" + m.ID }

// Warnings returns the risks of the mirror's settings.
func (m *Mirror) Warnings() []string {
	if m.Runnel == nil || m.Runnel.TLS || m.Ended() {
		return nil
	}
	return []string{"the connection to " + m.Spec.From + " has no TLS, so the source's records and the passwords and keys of its " +
		"delivery destinations cross the network in clear text; turn on TLS at the source, and use a grpcs:// address"}
}

// Enter changes the phase.
func (m *Mirror) Enter(p Phase) {
	m.Phase = p
	m.Version++
}

func (m *Mirror) find(name string) (int, bool) {
	return slices.BinarySearchFunc(m.Streams, name, func(s Stream, name string) int { return strings.Compare(s.Name, name) })
}

// Stream returns the stream that has a name at the source, or nil.
func (m *Mirror) Stream(name string) *Stream {
	if i, ok := m.find(name); ok {
		return &m.Streams[i]
	}
	return nil
}

// Add adds the names that are new. It fails at the first that does not fit.
func (m *Mirror) Add(names []string) error {
	for _, name := range names {
		i, ok := m.find(name)
		if ok {
			continue
		}
		if len(m.Streams) == MaxStreams {
			return ErrTooManyStreams
		}
		m.Streams = slices.Insert(m.Streams, i, Stream{Name: name})
	}
	return nil
}
