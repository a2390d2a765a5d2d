package runner

import (
	"bytes"
	"errors"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/aws/envelope"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/source"
)

const unencryptedStepInterval = 10 * time.Second

var errNotEncrypted = errors.New("the source is encrypted, but the application's state and undelivered output are not; " +
	"upgrade every node, then run `runnel cluster finalize`")

// useKey encrypts later changes with a data key of the source, unless that is nil. A session never
// returns to clear text, because its state may still hold values of encrypted records.
//
// It reports whether the key has changed. The log must then be replaced: an earlier release may have
// written values of encrypted records to it, and the operator may retire the previous key.
func (s *session) useKey(key *envelope.Ref) (changed bool) {
	const subject = "encryption"
	if key == nil {
		return false
	}
	if s.key == nil {
		if s.runner.cfg.FormatVersion() < metadata.VersionRepair {
			s.meter.report(subject, errNotEncrypted) // stopping would interrupt an upgrade, and block its rollback
			return false
		}
		s.meter.report(subject, nil)
	}
	changed, s.key = s.key == nil || !bytes.Equal(s.key.Wrapped, key.Wrapped), key
	return changed
}

// idleInterval returns the longest pause between two steps. Only a step begins encryption, so a quiet
// source must not delay it for long.
func (s *session) idleInterval(feed *source.Feed) time.Duration {
	if s.key == nil && feed.Encrypting() {
		return unencryptedStepInterval
	}
	return idleStepInterval
}
