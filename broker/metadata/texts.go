package metadata

import "github.com/runnel-io/runnel/stream"

// reject returns the source of errors about the stream with a full name.
func (m *Machine) reject(full string) streamErrors {
	a, name := m.cfg.Account.of(full)
	return streamErrors{Account: a.ID, Region: a.Region, Name: name}
}

// CheckRetention refuses a retention outside the limits of the API.
func CheckRetention(hours int) *stream.Error {
	switch {
	case hours < stream.MinRetentionHours:
		return retentionTooShort(hours)
	case hours > stream.MaxRetentionHours:
		return retentionTooLong(hours)
	}
	return nil
}

// errStale answers a command of the reconciler that no longer fits: another
// one has done its work, or the stream has taken another course.
func errStale(what string, id stream.StreamID) *stream.Error {
	return stream.Errorf(stream.CodeInvalidArgument, "%s is not valid in the current state of stream incarnation %d", what, id)
}
