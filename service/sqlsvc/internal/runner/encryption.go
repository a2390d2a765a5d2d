package runner

import (
	"errors"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/envelope"
)

var errNotEncrypted = errors.New("the source is encrypted, but the application's state and undelivered output are not; " +
	"upgrade every node, then run `runnel cluster finalize`")

// useKey encrypts later changes with a data key of the source, unless that is nil. A session never
// returns to clear text, because its state may still hold values of encrypted records.
//
// It reports whether encryption has just begun. The log must then be replaced, because an earlier
// release may have written values of encrypted records to it.
func (s *session) useKey(key *envelope.Ref) (began bool) {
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
	began, s.key = s.key == nil, key
	return began
}
