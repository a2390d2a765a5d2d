package definition

import (
	"strings"
	"time"
	"unicode"
)

// Splunk is an HTTP Event Collector.
type Splunk struct {
	Common
	URL    string       `json:"url"`
	Events bool         `json:"events,omitempty"` // records are events in JSON, not raw data
	Token  Secret       `json:"token,omitempty"`
	Kept   StoredSecret `json:"secret,omitzero"` // in place of the token
	AckSec int          `json:"ackSec"`          // for how long an acknowledgement is waited for
}

// AckTimeout is for how long an acknowledgement is waited for.
func (s *Splunk) AckTimeout() time.Duration { return time.Duration(s.AckSec) * time.Second }

func (s *Splunk) check(string) error {
	if err := checkBase(s.URL); err != nil {
		return err
	}
	const maxMiB, maxSec, minAckSec, maxAckSec = 5, 60, 180, 600
	if s.AckSec < minAckSec || s.AckSec > maxAckSec {
		return invalid("HECAcknowledgmentTimeoutInSeconds must be from %d to %d, not %d", minAckSec, maxAckSec, s.AckSec)
	}
	if s.Token == "" && !s.Kept.Enabled {
		return invalid("HECToken must be provided, or a SecretsManagerConfiguration.")
	}
	if err := s.Kept.check(); err != nil {
		return err
	}
	if strings.ContainsFunc(string(s.Token), unicode.IsControl) {
		return invalid("HECToken must not contain control characters.")
	}
	return s.checkCommon(maxMiB, maxSec)
}
