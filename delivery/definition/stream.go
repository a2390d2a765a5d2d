package definition

import (
	"strings"

	"github.com/runnel-io/runnel/stream"
)

// Stream is a stream of this cluster, of another one, or of any other Kinesis.
type Stream struct {
	Common
	Endpoint string `json:"endpoint"` // host:port of the gRPC API, or the URL of the Kinesis API
	Name     string `json:"name"`
	TLS      bool   `json:"tls,omitempty"`
	KeyID    string `json:"keyID,omitempty"` // an access key there; "" = none is needed
	Key      Secret `json:"key,omitempty"`
}

// HasURL reports whether the stream is written through the Kinesis API, which needs format version 6.
func (s *Stream) HasURL() bool {
	return strings.HasPrefix(s.Endpoint, "https://") || strings.HasPrefix(s.Endpoint, "http://")
}

func (s *Stream) checkEndpoint() error {
	switch {
	case !s.HasURL():
		return checkAddress(s.Endpoint)
	case s.TLS && strings.HasPrefix(s.Endpoint, "http://"):
		return invalid("TLS is set, but Endpoint begins with http://. Use https://.")
	}
	return checkBase(s.Endpoint)
}

func (s *Stream) check(string) error {
	const maxMiB, maxSec = 16, 900
	if err := s.checkEndpoint(); err != nil {
		return err
	}
	if err := stream.CheckName(s.Name); err != nil {
		return invalid("StreamName: %v", err)
	}
	if (s.KeyID == "") != (s.Key == "") {
		return invalid("AccessKeyId and SecretAccessKey must be specified together.")
	}
	return s.checkCommon(maxMiB, maxSec)
}
