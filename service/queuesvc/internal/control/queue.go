package control

import (
	"encoding/json"
	"fmt"
	"path"
	"strings"
	"time"

	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/service/queuesvc/internal/dispatch"
	"github.com/runnel-io/runnel/stream"
)

// Limits and defaults of a queue's settings, as in the Kinesis API.
const (
	MaxVisibilitySeconds = 43_200
	MaxReceiveCount      = 1000

	defaultVisibilitySeconds = 30
	defaultMaxReceiveCount   = 6
)

// Ref names a queue, which need not exist.
type Ref struct {
	Realm stream.Realm
	Name  string
}

// ParseARN parses arn:PARTITION:kinesis:REGION:ACCOUNT:queue/NAME. It ignores the partition, so
// access must be checked against the result's ARN, not the text.
func ParseARN(arn string) (Ref, error) { return parseARN(arn, "queue") }

// ParseStreamARN returns the realm and the plain name in a stream's ARN.
func ParseStreamARN(arn string) (stream.Realm, string, error) {
	r, err := parseARN(arn, "stream")
	return r.Realm, r.Name, err
}

func parseARN(arn, kind string) (Ref, error) {
	if realm, name, ok := awsarn.Parse(arn, "kinesis", kind+"/"); ok && (Ref{realm, name}).valid() {
		return Ref{realm, name}, nil
	}
	return Ref{}, stream.Errorf(stream.CodeInvalidArgument, "%.300q is not a valid %s ARN: expected arn:aws:kinesis:REGION:ACCOUNT:%[2]s/NAME.", arn, kind)
}

// ARN returns the queue's ARN.
func (r Ref) ARN() string {
	return awsarn.New("kinesis", r.Realm, "queue/"+r.Name)
}

func (r Ref) path() string { return r.Realm.Account + "/" + r.Realm.Region + "/" + r.Name }

func (r Ref) valid() bool {
	full := r.path()
	return stream.CheckFullName(full) == nil && !stream.Hidden(full)
}

// errorf returns an error whose message begins with the queue's name and account.
func (r Ref) errorf(code stream.Code, format string, args ...any) error {
	return stream.Errorf(code, "Queue %.200s under account %s %s", r.Name, r.Realm.Account, fmt.Sprintf(format, args...))
}

// StartType is the kind of position at which a queue begins.
type StartType string

// Starting positions, as the Kinesis API spells them.
const (
	Latest      StartType = "LATEST"
	TrimHorizon StartType = "TRIM_HORIZON"
	AtTimestamp StartType = "AT_TIMESTAMP"
)

// Queue is the stored definition of a queue; see docs/internals/formats/queue-definitions.md. It is shared
// between goroutines and must not be modified.
type Queue struct {
	Ref `json:"-"`

	Format    int    `json:"format"`
	ID        uint64 `json:"id,string"` // random, so that a re-created queue shares nothing with the old one
	CreatedMs int64  `json:"createdMs"`

	Stream          string          `json:"stream"` // full name
	StreamID        stream.StreamID `json:"streamId"`
	StreamCreatedMs int64           `json:"streamCreatedMs"`

	Start StartType `json:"start"`
	// TimestampMs is the time that was requested with AtTimestamp.
	TimestampMs int64 `json:"timestampMs,omitempty"`
	// EffectiveStartMs is the approximate time of the starting position, for descriptions.
	EffectiveStartMs int64 `json:"effectiveStartMs"`
	// After is the end of the stream at the creation of a queue that starts at Latest.
	After []byte `json:"after,omitempty"`

	VisibilitySeconds int `json:"visibilitySeconds"`
	MaxReceiveCount   int `json:"maxReceiveCount"` // 0 turns dead letters off

	Tags   map[string]string `json:"tags,omitempty"`
	Policy string            `json:"policy,omitempty"`

	// Transition is the status that the last change began: CREATING, UPDATING or DELETING. It lasts
	// until DueMs, which is 0 without a lifecycle delay. Manager.Status returns the current status.
	Transition stream.Status `json:"transition"`
	DueMs      int64         `json:"dueMs,omitempty"`

	// Mirrored is set if a mirror has created the queue. It then waits until its stream is promoted.
	Mirrored bool `json:"mirrored,omitempty"`

	stored []byte // the document that this was decoded from
}

// Dispatch returns the part of the definition that the data plane needs.
func (q *Queue) Dispatch() dispatch.Queue {
	realm, _ := path.Split(q.Stream) // a queue is in the realm of its stream
	return dispatch.Queue{
		ID: q.ID, Name: realm + q.Name, Stream: q.StreamID, StartMs: q.TimestampMs, After: q.After, CreatedMs: q.CreatedMs,
		Visibility: time.Duration(q.VisibilitySeconds) * time.Second, MaxReceives: q.MaxReceiveCount, Mirrored: q.Mirrored,
	}
}

const (
	formatVersion  = 1
	documentPrefix = metadata.QueueDocuments + "definition/"
)

func decode(d *broker.Document) (*Queue, error) {
	q := &Queue{Ref: refOf(d), stored: d.Value}
	if err := json.Unmarshal(d.Value, q); err != nil {
		return nil, q.errorf(stream.CodeCorrupt, "has a corrupt definition: %v", err)
	}
	if q.Format != formatVersion {
		return nil, q.errorf(stream.CodeCorrupt, "has a definition of format %d; this binary supports format %d.", q.Format, formatVersion)
	}
	return q, nil
}

func refOf(d *broker.Document) Ref {
	realm, name := stream.Realm{}.Split(strings.TrimPrefix(d.Name, documentPrefix))
	return Ref{realm, name}
}

// Settings are the attributes of a queue that can change. A nil field keeps the current value, or
// selects the default for a new queue.
type Settings struct {
	VisibilitySeconds *int
	MaxReceiveCount   *int // 0 turns dead letters off
}

func (s Settings) applyTo(q *Queue) error {
	if s.VisibilitySeconds != nil {
		q.VisibilitySeconds = *s.VisibilitySeconds
	}
	if s.MaxReceiveCount != nil {
		q.MaxReceiveCount = *s.MaxReceiveCount
	}
	switch {
	case q.VisibilitySeconds < 0 || q.VisibilitySeconds > MaxVisibilitySeconds:
		return stream.Errorf(stream.CodeValidation, "the visibility timeout must be 0 to %d seconds, not %d", MaxVisibilitySeconds, q.VisibilitySeconds)
	case q.MaxReceiveCount < 0 || q.MaxReceiveCount > MaxReceiveCount:
		return stream.Errorf(stream.CodeValidation, "the maximum receive count must be 1 to %d, or 0 for no dead letters, not %d", MaxReceiveCount, q.MaxReceiveCount)
	}
	return nil
}
