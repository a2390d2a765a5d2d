// Package definition says what a delivery stream was asked to do: where its records come
// from and where they go. The APIs make definitions, the metadata keep them as they are,
// the engine does what they say. docs/internals/formats/delivery.md draws how they are stored.
//
// Check refuses every definition that the engine could not carry out. What is not built
// has no words here: an API that knows such words refuses them itself.
package definition

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/delivery/convert"
	"github.com/runnel-io/runnel/delivery/objectname"
	"github.com/runnel-io/runnel/delivery/pack"
	"github.com/runnel-io/runnel/delivery/processing"
	"github.com/runnel-io/runnel/internal/aws/principal"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/stream"
)

// Definition is one version of what a delivery stream is.
type Definition struct {
	Source Source `json:"source"`

	// One of these is the destination.
	S3       *S3       `json:"s3,omitempty"`
	HTTP     *HTTP     `json:"http,omitempty"`
	Kafka    *Kafka    `json:"kafka,omitempty"`
	Stream   *Stream   `json:"stream,omitempty"`
	Search   *Search   `json:"search,omitempty"`
	Splunk   *Splunk   `json:"splunk,omitempty"`
	Redshift *Redshift `json:"redshift,omitempty"`
	Iceberg  *Iceberg  `json:"iceberg,omitempty"`
	// Channel is for delivery streams that are channels, see stream.IsChannel.
	Channel *Channel `json:"channel,omitempty"`

	Processing Processing `json:"processing,omitzero"`
	// Backup is a bucket: for records that are set aside, unless the destination is a bucket
	// itself, and for all records as they came, if BackupAll says so.
	Backup    *S3  `json:"backup,omitempty"`
	BackupAll bool `json:"backupAll,omitempty"`
	// DeadLettersInCluster is set if ErrorBucket was named on a cluster without bucket storage. Nobody
	// has then checked that the bucket exists or who owns it, so it stays unused until it is named again.
	DeadLettersInCluster bool `json:"deadLettersInCluster,omitempty"`

	// Roles are the named roles that existed, by ARN. A part whose role is not here has the node's rights.
	Roles map[string]principal.Principal `json:"roles,omitempty"`
	// Mirror is set if a mirror has created the delivery stream.
	Mirror *mirror.Delivery `json:"mirror,omitempty"`
}

// Processing is what happens to records before they are delivered.
type Processing struct {
	Enabled    bool                `json:"enabled,omitempty"`
	Processors []processing.Config `json:"processors,omitempty"`
	// Given is set if a request had the member. It is then described even if it is disabled and empty.
	Given bool `json:"given,omitempty"`
}

// Source is where records come from: those who put them, or a stream.
type Source struct {
	StreamARN     string `json:"streamARN,omitempty"` // "" for records that are put
	Role          string `json:"role,omitempty"`
	ThroughputMiB int    `json:"throughputMiB,omitempty"`
	// CreatedMs identifies the stream that the last caller who created or updated the delivery stream
	// was allowed to read, among streams of that name. 0 means any of them.
	CreatedMs int64 `json:"createdMs,omitempty"`
}

// S3 is a bucket, of S3 or of the directory that stands for it.
type S3 struct {
	Role        string      `json:"role,omitempty"`
	Bucket      string      `json:"bucket"`
	Prefix      string      `json:"prefix,omitempty"`
	ErrorPrefix string      `json:"errorPrefix,omitempty"`
	BufferMiB   int         `json:"bufferMiB"`
	BufferSec   int         `json:"bufferSec"`
	Compression pack.Format `json:"compression"`
	Extension   string      `json:"extension,omitempty"` // instead of that of the compression
	TimeZone    string      `json:"timeZone,omitempty"`
	KMSKey      string      `json:"kmsKey,omitempty"`
	// Conversion has objects be files of a table's rows. It is for destinations only.
	Conversion *convert.Config `json:"conversion,omitempty"`
	Logging    Logging         `json:"logging,omitzero"`
	Partitions *Partitions     `json:"partitions,omitempty"` // nil: the prefix has no keys of records
	Disabled   Disabled        `json:"disabled,omitzero"`

	// legacySnappy is Snappy or HadoopSnappy if the bucket was stored with that compression and
	// without the mark of Firehose's formats. See snappy.go.
	legacySnappy pack.Format
}

// Disabled are settings of a bucket that were given with Enabled set to false. They are described,
// not used.
type Disabled struct {
	Conversion *convert.Config `json:"conversion,omitempty"`
	Partitions *Partitions     `json:"partitions,omitempty"`
}

// Partitions are set for a bucket whose objects have the records of one partition each.
type Partitions struct {
	RetrySec int `json:"retrySec"` // told, not used: buckets are tried for as long as there are records
}

// Logging is where errors are logged.
type Logging struct {
	Enabled bool   `json:"enabled,omitempty"`
	Group   string `json:"group,omitempty"`
	Stream  string `json:"stream,omitempty"`
}

// Defaults and limits of Firehose.
const (
	DefaultBufferMiB = 5
	DefaultBufferSec = 300
	maxBufferMiB     = 128
	maxBufferSec     = 900
	maxNameBytes     = 64
	minPartitionMiB  = 64
)

var (
	namePattern   = regexp.MustCompile(`^[a-zA-Z0-9_.-]+$`)
	bucketPattern = regexp.MustCompile(`^[A-Za-z0-9_-][A-Za-z0-9_.-]{0,254}$`) // never "." or ".."
)

// CheckName tells whether a delivery stream may have the name.
func CheckName(name string) error {
	if len(name) > maxNameBytes || !namePattern.MatchString(name) {
		return stream.Errorf(stream.CodeValidation, "a delivery stream name must have 1 to %d letters, digits or any of _.-, not %.100q", maxNameBytes, name)
	}
	return nil
}

// Check finds what is wrong with the definition of the delivery stream of that name.
func (d *Definition) Check(name string) error {
	err := CheckName(name)
	if d.Channel != nil {
		err = d.checkChannel(name)
	}
	if err != nil {
		return err
	}
	all := d.kinds()
	if len(all) != 1 {
		return invalid("Exactly one destination configuration is supported for a Firehose")
	}
	if err := all[0].check(name); err != nil {
		return err
	}
	if d.Backup != nil {
		if err := d.Backup.check(name); err != nil {
			return err
		}
	}
	if d.Backup == nil && d.BackupAll || d.Aside() == nil && d.destinationBucketUse() != "" {
		return invalid("S3Configuration, the backup bucket, must be provided.")
	}
	if err := d.checkPartitions(); err != nil || !d.Processing.Enabled {
		return err
	}
	_, err = processing.New(d.Processing.Processors, &processing.Surroundings{})
	return err
}

// checkPartitions tells whether records get the keys that the prefix has.
func (d *Definition) checkPartitions() error {
	if d.S3 == nil || d.S3.Partitions == nil {
		return nil
	}
	if d.S3.BufferMiB < minPartitionMiB {
		return invalid("BufferingHints.SizeInMBs must be at least %d when Dynamic Partitioning is enabled.", minPartitionMiB)
	}
	for namespace, processor := range map[string]string{"!{partitionKeyFromQuery:": "MetadataExtraction", "!{partitionKeyFromLambda:": "Lambda"} {
		has := d.Processing.Enabled && slices.ContainsFunc(d.Processing.Processors, func(c processing.Config) bool { return c.Type == processor })
		if strings.Contains(d.S3.Prefix, namespace) && !has {
			return invalid("Prefix contains %s...}, which requires the processor %s", namespace, processor)
		}
	}
	return nil
}

func (s *S3) check(name string) error {
	if !bucketPattern.MatchString(s.Bucket) {
		return invalid("%.300q is not a valid bucket name", s.Bucket)
	}
	return s.checkSettings(name)
}

// checkSettings checks everything except the name of the bucket.
func (s *S3) checkSettings(name string) error {
	switch {
	case s.BufferMiB < 1 || s.BufferMiB > maxBufferMiB:
		return invalid("SizeInMBs must be from 1 to %d, not %d", maxBufferMiB, s.BufferMiB)
	case s.BufferSec < 0 || s.BufferSec > maxBufferSec:
		return invalid("IntervalInSeconds must be from 0 to %d, not %d", maxBufferSec, s.BufferSec)
	}
	if err := s.Logging.check(); err != nil {
		return err
	}
	if s.Compression != "" && !slices.Contains(pack.Formats(), s.Compression) {
		return invalid("CompressionFormat: unknown compression %.50q; use one of %v", s.Compression, pack.Formats())
	}
	if err := s.checkConversion(); err != nil {
		return err
	}
	_, err := s.Namer(name, 1)
	return err
}

// leastConvertedMiB is the smallest buffer of objects that are files of rows.
const leastConvertedMiB = 64

func (s *S3) checkConversion() error {
	switch {
	case s.Conversion == nil:
		return nil
	case s.Compression != pack.None:
		return invalid("CompressionFormat must be UNCOMPRESSED when data format conversion is enabled.")
	case s.BufferMiB < leastConvertedMiB:
		return invalid("SizeInMBs must be at least %d when data format conversion is enabled.", leastConvertedMiB)
	}
	return s.Conversion.Check()
}

// Namer names the objects of a version of the delivery stream.
func (s *S3) Namer(name string, version int) (*objectname.Namer, error) {
	extension := s.Extension
	if extension == "" {
		extension = s.compressionExtension()
		if s.Conversion != nil {
			extension = s.Conversion.Extension()
		}
	}
	return objectname.New(objectname.Config{
		Stream: name, Version: version, Prefix: s.Prefix, Errors: s.ErrorPrefix, Extension: extension, Zone: s.TimeZone,
		Partitioned: s.Partitions != nil,
	})
}

// Buffering implements Kind.
func (s *S3) Buffering() (bytes int, wait time.Duration) {
	return s.BufferMiB << 20, time.Duration(s.BufferSec) * time.Second
}

// To is the destination, of a definition that Check has passed.
func (d *Definition) To() Kind { return d.kinds()[0] }

// Encode is how the definition is stored.
func (d *Definition) Encode() ([]byte, error) { return json.Marshal(d) }

// Decode reads what Encode made.
func Decode(b []byte) (*Definition, error) {
	d := &Definition{}
	if err := json.Unmarshal(b, d); err != nil {
		return nil, fmt.Errorf("decode the definition of a delivery stream: %w", err)
	}
	if len(d.kinds()) != 1 {
		return nil, fmt.Errorf("the delivery stream's definition has no destination that this version of Runnel supports")
	}
	return d, nil
}
