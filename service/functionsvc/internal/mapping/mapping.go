// Package mapping stores event source mappings, which connect a stream to a function, and serves
// their Lambda operations. Package poller runs them.
//
// A mapping's definition is in the key-value store, and its progress is a consumer group of the
// stream. See docs/internals/formats/mappings.md.
package mapping

import (
	"regexp"
	"strconv"
	"strings"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/internal/aws/messaging"
	"github.com/runnel-io/runnel/internal/aws/principal"
	"github.com/runnel-io/runnel/internal/aws/tags"
	"github.com/runnel-io/runnel/internal/core/filter"
	"github.com/runnel-io/runnel/service/functionsvc/internal/store"
	"github.com/runnel-io/runnel/stream"
)

// Starting positions.
const (
	TrimHorizon = "TRIM_HORIZON"
	Latest      = "LATEST"
	AtTimestamp = "AT_TIMESTAMP"
)

// Unlimited is the value of MaxRetries and MaxAgeSeconds that sets no limit.
const Unlimited = -1

const (
	maxLanes         = 10
	defaultBatchSize = 100
)

// Settings are the parts of a mapping that an update can change.
type Settings struct {
	Function        store.Ref `json:"function"`
	Enabled         bool      `json:"enabled"`
	BatchSize       int       `json:"batchSize"`
	WindowSeconds   int       `json:"windowSeconds"`
	Parallelization int       `json:"parallelization"`
	MaxRetries      int       `json:"maxRetries"`
	MaxAgeSeconds   int       `json:"maxAgeSeconds"`
	Bisect          bool      `json:"bisect,omitempty"`
	ReportFailures  bool      `json:"reportFailures,omitempty"`
	Filters         []string  `json:"filters,omitempty"`
	OnFailure       string    `json:"onFailure,omitempty"` // the ARN of a bucket, a queue or a topic
	TumblingSeconds int       `json:"tumblingSeconds,omitempty"`
	EventCount      bool      `json:"eventCount,omitempty"` // of MetricsConfig; only reported
	KMSKeyARN       string    `json:"kmsKeyArn,omitempty"`  // only reported
}

// Defaults returns Lambda's default settings.
func Defaults(function store.Ref) Settings {
	return Settings{Function: function, Enabled: true, BatchSize: defaultBatchSize, Parallelization: 1, MaxRetries: Unlimited, MaxAgeSeconds: Unlimited}
}

// Spec is what a caller chooses when it creates a mapping.
type Spec struct {
	Settings
	StreamARN string            `json:"streamArn"` // or that of a registered consumer
	Start     string            `json:"start"`
	StartMs   int64             `json:"startMs,omitempty"` // for AtTimestamp
	Tags      map[string]string `json:"tags,omitempty"`
}

// Mapping is a stored event source mapping. A Registry shares its values, so they must not be modified.
type Mapping struct {
	UUID string `json:"uuid"`
	Spec
	// Stream is the full name of the stream, and StreamID the incarnation that Owner chose to read.
	Stream     string              `json:"stream"`
	StreamID   stream.StreamID     `json:"streamId"`
	Owner      principal.Principal `json:"owner"`   // whose current rights apply unless the function has a role
	Version    int                 `json:"version"` // counts updates, but not changes of tags
	CreatedMs  int64               `json:"createdMs"`
	ModifiedMs int64               `json:"modifiedMs"`
	// Cluster is the ID of the cluster in which Owner last saved the mapping. In a restored copy the mapping
	// is disabled, because its function may write to live systems.
	Cluster string `json:"cluster"`
	// Deleted hides a mapping whose consumer group has yet to be deleted.
	Deleted bool `json:"deleted,omitempty"`
	// Mirrored is set if a mirror has created the mapping. It then waits until its stream is promoted.
	Mirrored bool `json:"mirrored,omitempty"`

	// restored is set if the mapping is disabled only because it was enabled in another cluster.
	restored bool
}

var streamARN = regexp.MustCompile(`^arn:aws:kinesis:([a-z0-9-]+):(\d{12}):stream/([\w.-]{1,128})(?:/consumer/[\w.-]{1,128}:[1-9]\d{0,18})?$`)

// ARN returns the ARN of a mapping, which need not exist.
func ARN(realm stream.Realm, id string) string {
	return awsarn.New("lambda", realm, "event-source-mapping:"+id)
}

// ARN returns the mapping's ARN. A mapping is in the account and region of its function.
func (m *Mapping) ARN() string { return ARN(m.Function.Realm, m.UUID) }

// Group returns the name of the consumer group that holds the mapping's leases and checkpoints.
func (m *Mapping) Group() string { return "lambda." + m.UUID }

// source names the stream, and the consumer if there is one, in alarms.
func (m *Mapping) source() string {
	if name := m.consumer(); name != "" {
		return m.Stream + " through consumer " + name
	}
	return m.Stream
}

// target returns the function's name, with its alias or version.
func (m *Mapping) target() string {
	return strings.TrimSuffix(m.Function.Name+":"+m.Function.Qualifier, ":")
}

// MemberLabel returns the label of the group's members that run this version of the mapping.
func (m *Mapping) MemberLabel() string { return "version " + strconv.Itoa(m.Version) }

// State returns the state, as Lambda names it, that the mapping has once all nodes follow its definition.
func (m *Mapping) State() string {
	switch {
	case m.Deleted:
		return "Deleting"
	case m.Enabled:
		return "Enabled"
	}
	return "Disabled"
}

// Caller returns the owner as a caller.
func (m *Mapping) Caller() *auth.Caller { return m.Owner.Caller(m.Function.Realm) }

func (s *Settings) check() error {
	for _, n := range []struct {
		name             string
		value, low, high int
	}{
		{"BatchSize", s.BatchSize, 1, 10_000},
		{"MaximumBatchingWindowInSeconds", s.WindowSeconds, 0, 300},
		{"ParallelizationFactor", s.Parallelization, 1, maxLanes},
		{"MaximumRetryAttempts", s.MaxRetries, Unlimited, 10_000},
		{"TumblingWindowInSeconds", s.TumblingSeconds, 0, 900},
	} {
		if n.value < n.low || n.value > n.high {
			return invalid("%s must be from %d to %d, not %d.", n.name, n.low, n.high, n.value)
		}
	}
	if age := s.MaxAgeSeconds; age != Unlimited && (age < 60 || age > 604_800) {
		return invalid("MaximumRecordAgeInSeconds must be -1, or from 60 to 604800, not %d.", age)
	}
	if s.TumblingSeconds > 0 && s.Parallelization > 1 {
		return invalid("ParallelizationFactor must be 1 with a tumbling window, because a shard has one state.")
	}
	if _, _, ok := awsarn.Parse(s.KMSKeyARN, "kms", ""); !ok && s.KMSKeyARN != "" {
		return invalid("KMSKeyArn must be the ARN of a KMS key, not %.300q.", s.KMSKeyARN)
	}
	if _, err := filter.Compile(s.Filters); err != nil {
		return invalid("Invalid filter pattern definition: %v.", err)
	}
	return nil
}

// newFeature names a setting that needs format version 6, or returns "".
func (s *Settings) newFeature() string {
	switch {
	case s.Function.Qualifier != "":
		return "a mapping to an alias or a version"
	case s.TumblingSeconds > 0:
		return "a tumbling window"
	case messaging.Is(s.OnFailure):
		return "a failure destination on SQS or SNS"
	case s.EventCount || s.KMSKeyARN != "":
		return "a mapping with MetricsConfig or KMSKeyArn"
	}
	return ""
}

var tagRules = tags.Rules{
	Check: func(key, value string) error {
		if !tags.Fits(key, value) || tags.IsSystem(key) {
			return invalid("Invalid tag %.128q: a key has 1 to 128 characters and does not begin with aws:, and a value has at most 256.", key)
		}
		return nil
	},
	TooMany: func(int) error { return invalid("An event source mapping can have at most %d tags.", tags.MaxCount) },
}

func invalid(format string, args ...any) error {
	return stream.Errorf(stream.CodeInvalidArgument, format, args...)
}
