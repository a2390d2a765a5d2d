package rejection

import (
	"fmt"

	"github.com/runnel-io/runnel/stream"
)

// These errors concern the delivery streams, channels and queues that read streams. All names are full names.

// DeliveryExists rejects a second delivery stream or channel with one name.
func (a Account) DeliveryExists(full string) *stream.Error {
	a, name := Owner(a, full)
	return stream.Errorf(stream.CodeInUse, "%s %s under accountId %s already exists", KindOf(full), name, a.ID)
}

// DeliveryNotActive rejects a change of a delivery stream that is being created or deleted.
func (a Account) DeliveryNotActive(full string, status fmt.Stringer) *stream.Error {
	a, name := Owner(a, full)
	return stream.Errorf(stream.CodeInUse, "%s %s under accountId %s is not in ACTIVE state, instead in state %s", KindOf(full), name, a.ID, status)
}

// TooManyDeliveries rejects a delivery stream or channel beyond the limit.
func (Account) TooManyDeliveries(full string, limit uint32) *stream.Error {
	if stream.IsChannel(full) {
		return stream.Errorf(stream.CodeLimitExceeded, "There are %d channels, which is the limit.", limit)
	}
	return stream.Errorf(stream.CodeLimitExceeded, "You have already consumed your firehose quota of %d hoses.", limit)
}

// TooManyDeliveryTags rejects tags beyond the limit.
func (a Account) TooManyDeliveryTags(full string, limit int) *stream.Error {
	_, name := Owner(a, full)
	return stream.Errorf(stream.CodeLimitExceeded, "%s %s cannot have more than %d tags.", KindOf(full), name, limit)
}

// OtherVersion rejects an update of a definition that has changed meanwhile.
func (a Account) OtherVersion(full string, current, given uint32) *stream.Error {
	_, name := Owner(a, full)
	return stream.Errorf(stream.CodeFenced, "Cannot update firehose: %s since the current version id: %d and specified version id: %d do not match",
		name, current, given)
}

// TooManyChannels rejects a stream's second channel to one kind of destination.
func (a Account) TooManyChannels(source string, toTable bool) *stream.Error {
	a, name := Owner(a, source)
	to := "bucket"
	if toTable {
		to = "table"
	}
	return stream.Errorf(stream.CodeLimitExceeded, "Stream %s under account %s already has a channel to a %s; the limit is one.", name, a.ID, to)
}

// HasChannel rejects the deletion of a stream that a channel reads.
func (a Account) HasChannel(full, channel string) *stream.Error {
	_, channel = Owner(a, channel)
	a, name := Owner(a, full)
	return stream.Errorf(stream.CodeInUse, "Stream %s under account %s has the channel %s, which must be deleted first.", name, a.ID, channel)
}

// HasQueues rejects the deletion of a stream that queues read.
func (a Account) HasQueues(full string, queues uint32) *stream.Error {
	a, name := Owner(a, full)
	return stream.Errorf(stream.CodeInUse, "Stream %s under account %s has %d queue(s), which must be deleted first.", name, a.ID, queues)
}
