// Package mirrored lets a service keep standby copies of the resources that read a stream, such as queues.
// The service adds a [Kind] to its Env's [Registry], and runs a resource only while [Hold] allows it.
// docs/internals/formats/standby.md describes what travels between clusters.
package mirrored

import (
	"context"
	"encoding/json"
	"strings"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/stream"
)

// Kind handles one type of resource. Its methods are idempotent, and work on any node.
type Kind interface {
	// List returns the resources that read a stream, except those that are being deleted.
	List(ctx context.Context, s Stream) ([]Resource, error)
	// Export sets the Definition and State of a result of List.
	Export(ctx context.Context, s Stream, r *Resource) error
	// Import creates or updates the standby of a source's resource, which it must validate. It writes
	// nothing if nothing has changed. missing lists what the standby needs and this cluster lacks.
	Import(ctx context.Context, c *Copy, r Resource) (missing []Item, err error)
	// AwaitStop returns when a resource on a stopped stream can no longer deliver or change its position.
	AwaitStop(ctx context.Context, s Stream, r Resource) error
	Delete(ctx context.Context, s Stream, r Resource) error
}

// Adopter is a Kind whose resources can stay when their stream becomes the copy of the one that has replaced it.
// The resources of any other Kind are deleted, and the mirror creates them again.
type Adopter interface {
	// Adopt marks a resource on a stopped stream as a standby, as if Import had created it.
	Adopt(ctx context.Context, s Stream, r Resource) error
}

// Activator is a Kind whose standbys need a change after the promotion.
type Activator interface {
	Activate(ctx context.Context, s Stream, r Resource) error
}

// Positioner is a Kind whose resources keep their positions in their State, and not in a consumer group.
type Positioner interface {
	// Positions returns where a result of List would continue. They serve only to compare it with its standby.
	Positions(ctx context.Context, s Stream, r Resource) ([]mirror.Checkpoint, error)
}

// Stream is a stream of this cluster.
type Stream struct {
	Name  string // full
	ID    stream.StreamID
	Realm stream.Realm
}

// Resource is something that reads a stream.
type Resource struct {
	Kind string
	Name string // unique among the stream's resources of that kind
	// ID is the same for a resource and its standbys, and differs from that of a deleted one with its name.
	ID string
	// Problem says why the source could not export the next three fields.
	Problem     string
	Definition  []byte
	State       []byte
	Checkpoints []mirror.Checkpoint // of Group, if that exists, or of a Positioner
	// Harmless is set if a planned promotion loses nothing by the Problem.
	Harmless bool

	// The rest stays in its cluster.
	Key      string // by which its Kind finds it
	Group    string // the consumer group with its position, if any
	Mirrored bool   // a mirror has created or adopted it
}

// Decode reads a Definition in JSON.
func (r *Resource) Decode(into any) error {
	if json.Unmarshal(r.Definition, into) != nil { // the error could quote a secret
		return Refuse("this version of Runnel cannot read its definition")
	}
	return nil
}

// Item is a line of a mirror's status.
type Item struct {
	Kind   string `json:"kind"`
	Name   string `json:"name"`
	Reason string `json:"reason"`
}

// Refuse returns the error for a resource that cannot be mirrored. It does not hold up the others.
func Refuse(format string, args ...any) error {
	return stream.Errorf(stream.CodeInvalidArgument, format, args...)
}

// Refused reports whether err is about the resource itself, so that an immediate retry would not help.
func Refused(err error) bool {
	switch stream.CodeOf(err) {
	case stream.CodeInvalidArgument, stream.CodeValidation, stream.CodeInUse, stream.CodeAccessDenied, stream.CodeKeyAccessDenied, stream.CodeLimitExceeded:
		return true
	}
	return false
}

// Refusals that all kinds share.
var (
	ErrTaken      = Refuse("this cluster has one with that name, which the mirror did not create; delete it to make room")
	ErrOtherRealm = Refuse("it belongs to another account or region than its stream")
	ErrChanging   = Refuse("its state is large and changes too fast to be read; a planned promotion still copies it")
)

// StateOf returns the state of a stream as this node knows it.
func StateOf(b *broker.Broker, id stream.StreamID) mirror.State {
	if s, ok := b.Cluster().Metadata().StreamByID(id); ok {
		return s.Settings().Mirror.State
	}
	return mirror.Writable
}

// Hold returns why a resource must not read its stream now, or "". It does not block.
//
// A hold follows from the stream's state and is not stored. It therefore covers a standby from the write
// that creates it, and cannot be left behind by a crash.
func Hold(b *broker.Broker, id stream.StreamID, mirrored bool) string {
	switch state := StateOf(b, id); {
	case state == mirror.Stopped:
		return "its stream has been stopped so that a mirror's copy can take its place; use that cluster"
	case state == mirror.Copying && mirrored:
		return `it is a mirror's standby, and starts after "runnel mirror promote"`
	}
	return ""
}

// Relocate rewrites the ARNs in text that name the source's roles and users, or its resources of some services.
func (c *Copy) Relocate(text string, services ...string) string {
	prefix := func(service, region, account string) string {
		return "arn:aws:" + service + ":" + region + ":" + account + ":"
	}
	pairs := []string{prefix("iam", "", c.From.Account), prefix("iam", "", c.Realm.Account)}
	for _, s := range services {
		pairs = append(pairs, prefix(s, c.From.Region, c.From.Account), prefix(s, c.Realm.Region, c.Realm.Account))
	}
	return strings.NewReplacer(pairs...).Replace(text)
}

// Registry holds the kinds by their names, such as "queue". Services add theirs in Register.
type Registry map[string]Kind

// Add adds a kind.
func (r *Registry) Add(name string, k Kind) {
	if *r == nil {
		*r = Registry{}
	}
	(*r)[name] = k
}
