package definition

import (
	"encoding/json"

	"github.com/runnel-io/runnel/delivery/pack"
)

// A bucket with Snappy or HADOOP_SNAPPY is stored with the mark "firehoseSnappy" and gets the
// format and extension that Firehose uses. A stored bucket without the mark writes Google's
// framing format for Snappy and the extension .hsnappy for HADOOP_SNAPPY. It keeps them for as
// long as its compression is unchanged, so that readers of its objects continue to work.

// storedS3 is the stored form of an S3.
type storedS3 struct {
	s3Fields
	FirehoseSnappy bool `json:"firehoseSnappy,omitempty"`
}

// s3Fields is S3 without its JSON methods.
type s3Fields S3

// MarshalJSON implements json.Marshaler.
func (s S3) MarshalJSON() ([]byte, error) {
	return json.Marshal(storedS3{s3Fields(s), s.firehoseSnappy()})
}

// UnmarshalJSON implements json.Unmarshaler.
func (s *S3) UnmarshalJSON(b []byte) error {
	var stored storedS3
	if err := json.Unmarshal(b, &stored); err != nil {
		return err
	}
	*s = S3(stored.s3Fields)
	if s.firehoseSnappy() && !stored.FirehoseSnappy {
		s.legacySnappy = s.Compression
	}
	return nil
}

func (s *S3) firehoseSnappy() bool {
	return (s.Compression == pack.Snappy || s.Compression == pack.HadoopSnappy) && s.Compression != s.legacySnappy
}

// Format returns the format in which the bucket's objects are compressed.
func (s *S3) Format() pack.Format {
	if s.Compression == pack.Snappy && s.firehoseSnappy() {
		return pack.SnappyJava
	}
	return s.Compression
}

func (s *S3) compressionExtension() string {
	if s.firehoseSnappy() {
		return ".snappy" // Hadoop selects its codec by this extension
	}
	return s.Compression.Extension()
}
