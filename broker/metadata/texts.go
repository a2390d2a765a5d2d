package metadata

import (
	"github.com/runnel-io/runnel/broker/metadata/internal/rejection"
	"github.com/runnel-io/runnel/stream"
)

// Account words the errors that name an account; see package rejection.
type Account rejection.Account

// Realm is where the cluster's own streams are.
func (a Account) Realm() stream.Realm { return rejection.Account(a).Realm() }

// NoStream says that there is no stream of that name.
func (a Account) NoStream(name string) *stream.Error {
	return rejection.Account(a).NoStream(name)
}

// NotActive refuses a change of a stream that is being changed.
func (a Account) NotActive(name string, s Status) *stream.Error {
	return rejection.Account(a).NotActive(name, s)
}

// Exists refuses a second stream of one name.
func (a Account) Exists(name string) *stream.Error {
	return rejection.Account(a).Exists(name)
}

// NoShard says that a stream has no shard of that name or index.
func (a Account) NoShard(shard, name string) *stream.Error {
	return rejection.Account(a).NoShard(shard, name)
}

// ShardGone is how readers are told that a stream or shard is not there.
func (a Account) ShardGone(index uint32, name string) *stream.Error {
	return rejection.Account(a).ShardGone(index, name)
}

// Resharded refuses to split or merge a closed shard.
func (a Account) Resharded(index uint32, name string) *stream.Error {
	return rejection.Account(a).Resharded(index, name)
}

// ShardLimit refuses more shards for a stream than there may be.
func (a Account) ShardLimit(name string, have, limit, more int) *stream.Error {
	return rejection.Account(a).ShardLimit(name, have, limit, more)
}

// TooManyCreating refuses to create many streams at once.
func (a Account) TooManyCreating(name string, limit uint32) *stream.Error {
	return rejection.Account(a).TooManyCreating(name, limit)
}

// NoConsumer says that a stream has no such consumer.
func (a Account) NoConsumer(consumer, name string) *stream.Error {
	return rejection.Account(a).NoConsumer(consumer, name)
}

// ConsumerNotActive refuses the use of a consumer that is being made or removed.
func (a Account) ConsumerNotActive(name string, c *Consumer) *stream.Error {
	return rejection.Account(a).ConsumerNotActive(name, c.Name, c.CreatedSec)
}

// Subscribed tells that another subscription reads a shard for a consumer.
func (a Account) Subscribed(r Resource, shard uint32) *stream.Error {
	return rejection.Account(a).Subscribed(r.Stream, r.Consumer, shard)
}

// SubscribedTooSoon refuses a subscription that follows too soon on the consumer's last one.
func (a Account) SubscribedTooSoon(r Resource, shard uint32) *stream.Error {
	return rejection.Account(a).SubscribedTooSoon(r.Stream, r.Consumer, shard)
}

// RateExceeded refuses a call about a stream that comes too soon.
func (a Account) RateExceeded(name string) *stream.Error {
	return rejection.Account(a).RateExceeded(name)
}

// ShardRateExceeded refuses records, or iterators, that come too fast for a shard.
func (a Account) ShardRateExceeded(index uint32, name string) *stream.Error {
	return rejection.Account(a).ShardRateExceeded(index, name)
}

// ReadRateExceeded refuses a read that comes too soon for a shard.
func (a Account) ReadRateExceeded(index uint32, name string) *stream.Error {
	return rejection.Account(a).ReadRateExceeded(index, name)
}

// NoDelivery says that there is no delivery stream of that name.
func (a Account) NoDelivery(name string) *stream.Error {
	return rejection.Account(a).NoDelivery(name)
}

func (a Account) of(full string) (Account, string) {
	owner, name := rejection.Owner(rejection.Account(a), full)
	return Account(owner), name
}

func (m *Machine) account() rejection.Account { return rejection.Account(m.cfg.Account) }

// reject returns the source of errors about the stream with a full name.
func (m *Machine) reject(full string) rejection.Stream {
	a, name := m.cfg.Account.of(full)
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
