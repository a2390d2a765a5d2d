package metadata

import (
	"github.com/runnel-io/runnel/broker/metadata/internal/rejection"
	"github.com/runnel-io/runnel/stream"
)

// Account words the errors that name an account; see package rejection.
type Account = rejection.Account

// reject returns the source of errors about the stream with a full name.
func (m *Machine) reject(full string) rejection.Stream {
	a, name := rejection.Owner(m.cfg.Account, full)
	return rejection.Stream{Account: a.ID, Region: a.Region, Name: name}
}

// CheckRetention refuses a retention outside the limits of the API.
func CheckRetention(hours int) *stream.Error {
	switch {
	case hours < stream.MinRetentionHours:
		return rejection.RetentionTooShort(hours)
	case hours > stream.MaxRetentionHours:
		return rejection.RetentionTooLong(hours)
	}
	return nil
}

// errStale answers a command of the reconciler that no longer fits: another
// one has done its work, or the stream has taken another course.
func errStale(what string, id stream.StreamID) *stream.Error {
	return stream.Errorf(stream.CodeInvalidArgument, "%s is not valid in the current state of stream incarnation %d", what, id)
}

func errDeliveryExists(a Account, name string) *stream.Error {
	what := rejection.KindOf(name)
	a, name = rejection.Owner(a, name)
	return stream.Errorf(stream.CodeInUse, "%s %s under accountId %s already exists", what, name, a.ID)
}

func errDeliveryNotActive(a Account, d *Delivery) *stream.Error {
	a, name := rejection.Owner(a, d.Name)
	return stream.Errorf(stream.CodeInUse, "%s %s under accountId %s is not in ACTIVE state, instead in state %s", rejection.KindOf(d.Name), name, a.ID, d.Status)
}

func errTooManyDeliveries(name string, limit uint32) *stream.Error {
	if stream.IsChannel(name) {
		return stream.Errorf(stream.CodeLimitExceeded, "There are %d channels, which is the limit.", limit)
	}
	return stream.Errorf(stream.CodeLimitExceeded, "You have already consumed your firehose quota of %d hoses.", limit)
}

func errTooManyDeliveryTags(a Account, name string) *stream.Error {
	_, plain := rejection.Owner(a, name)
	return stream.Errorf(stream.CodeLimitExceeded, "%s %s cannot have more than %d tags.", rejection.KindOf(name), plain, MaxTags)
}

func errOtherVersion(a Account, d *Delivery, version uint32) *stream.Error {
	_, name := rejection.Owner(a, d.Name)
	return stream.Errorf(stream.CodeFenced, "Cannot update firehose: %s since the current version id: %d and specified version id: %d do not match",
		name, d.Version, version)
}
