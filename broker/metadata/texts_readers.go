package metadata

import (
	"fmt"

	"github.com/runnel-io/runnel/stream"
)

// These errors concern the delivery streams, channels and queues that read streams. All names are full names.

// deliveryExists rejects a second delivery stream or channel with one name.
func (a Account) deliveryExists(full string) *stream.Error {
	a, name := a.of(full)
	return stream.Errorf(stream.CodeInUse, "%s %s under accountId %s already exists", deliveryKind(full), name, a.ID)
}

// deliveryNotActive rejects a change of a delivery stream that is being created or deleted.
func (a Account) deliveryNotActive(full string, status fmt.Stringer) *stream.Error {
	a, name := a.of(full)
	return stream.Errorf(stream.CodeInUse, "%s %s under accountId %s is not in ACTIVE state, instead in state %s", deliveryKind(full), name, a.ID, status)
}

// tooManyDeliveries rejects a delivery stream or channel beyond the limit.
func (Account) tooManyDeliveries(full string, limit uint32) *stream.Error {
	if stream.IsChannel(full) {
		return stream.Errorf(stream.CodeLimitExceeded, "There are %d channels, which is the limit.", limit)
	}
	return stream.Errorf(stream.CodeLimitExceeded, "You have already consumed your firehose quota of %d hoses.", limit)
}

// tooManyDeliveryTags rejects tags beyond the limit.
func (a Account) tooManyDeliveryTags(full string, limit int) *stream.Error {
	_, name := a.of(full)
	return stream.Errorf(stream.CodeLimitExceeded, "%s %s cannot have more than %d tags.", deliveryKind(full), name, limit)
}

// otherVersion rejects an update of a definition that has changed meanwhile.
func (a Account) otherVersion(full string, current, given uint32) *stream.Error {
	_, name := a.of(full)
	return stream.Errorf(stream.CodeFenced, "Cannot update firehose: %s since the current version id: %d and specified version id: %d do not match",
		name, current, given)
}

// tooManyChannels rejects a stream's second channel to one kind of destination.
func (a Account) tooManyChannels(source string, toTable bool) *stream.Error {
	a, name := a.of(source)
	to := "bucket"
	if toTable {
		to = "table"
	}
	return stream.Errorf(stream.CodeLimitExceeded, "Stream %s under account %s already has a channel to a %s; the limit is one.", name, a.ID, to)
}

// hasChannel rejects the deletion of a stream that a channel reads.
func (a Account) hasChannel(full, channel string) *stream.Error {
	_, channel = a.of(channel)
	a, name := a.of(full)
	return stream.Errorf(stream.CodeInUse, "Stream %s under account %s has the channel %s, which must be deleted first.", name, a.ID, channel)
}

// hasQueues rejects the deletion of a stream that queues read.
func (a Account) hasQueues(full string, queues uint32) *stream.Error {
	a, name := a.of(full)
	return stream.Errorf(stream.CodeInUse, "Stream %s under account %s has %d queue(s), which must be deleted first.", name, a.ID, queues)
}
