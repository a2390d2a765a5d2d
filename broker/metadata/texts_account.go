package metadata

import "github.com/runnel-io/runnel/stream"

// Account is in whose name streams are refused: its id and region are part of
// the texts that the API defines. Streams are given by their full names; those of
// other realms are refused in theirs.
type Account struct{ ID, Region string }

// Realm is where the cluster's own streams are.
func (a Account) Realm() stream.Realm { return stream.Realm{Account: a.ID, Region: a.Region} }

// of returns the account that a stream is of, and its name there. The stream behind a delivery
// stream goes by the delivery stream's name.
func (a Account) of(full string) (Account, string) {
	r, name := a.Realm().Split(a.Realm().Shown(full))
	return Account{r.Account, r.Region}, name
}

// NoStream says that there is no stream of that name.
func (a Account) NoStream(name string) *stream.Error {
	if stream.BehindDelivery(name) {
		return a.NoDelivery(name)
	}
	a, name = a.of(name)
	return stream.Errorf(stream.CodeNotFound, "Stream %s under account %s not found.", name, a.ID)
}

// NotActive refuses a change of a stream that is being changed.
func (a Account) NotActive(name string, s Status) *stream.Error {
	what := "Stream"
	if stream.BehindDelivery(name) {
		what = "Firehose"
	}
	a, name = a.of(name)
	return stream.Errorf(stream.CodeInUse, "%s %s under account %s not ACTIVE, instead in state %s", what, name, a.ID, s)
}

// Exists refuses a second stream of one name.
func (a Account) Exists(name string) *stream.Error {
	a, name = a.of(name)
	return stream.Errorf(stream.CodeInUse, "Stream %s under account %s already exists.", name, a.ID)
}

// NoShard says that a stream has no shard of that name or index.
func (a Account) NoShard(shard, name string) *stream.Error {
	a, name = a.of(name)
	return stream.Errorf(stream.CodeNotFound, "Could not find shard %s in stream %s under account %s.", shard, name, a.ID)
}

// ShardGone is how readers are told that a stream or shard is not there.
func (a Account) ShardGone(index uint32, name string) *stream.Error {
	if stream.BehindDelivery(name) {
		return a.NoDelivery(name)
	}
	a, name = a.of(name)
	return stream.Errorf(stream.CodeNotFound, "Shard %s in stream %s under account %s does not exist",
		stream.ShardName(index), name, a.ID)
}

// Resharded refuses to split or merge a closed shard.
func (a Account) Resharded(index uint32, name string) *stream.Error {
	a, name = a.of(name)
	return stream.Errorf(stream.CodeInvalidArgument,
		"Shard %s in stream %s under account %s has already been merged or split, and thus is not eligible for merging or splitting.",
		stream.ShardName(index), name, a.ID)
}

// ShardLimit refuses more shards for a stream than there may be.
func (a Account) ShardLimit(name string, have, limit, more int) *stream.Error {
	a, _ = a.of(name)
	return stream.Errorf(stream.CodeLimitExceeded,
		"This request would exceed the shard limit for the account %s in %s. Current shard count for the account: %d. Limit: %d. "+
			"Number of additional shards that would have resulted from this request: %d. "+
			"Refer to the AWS Service Limits page (http://docs.aws.amazon.com/general/latest/gr/aws_service_limits.html) "+
			"for current limits and how to request higher limits.", a.ID, a.Region, have, limit, more)
}

// TooManyCreating refuses to create many streams at once.
func (a Account) TooManyCreating(name string, limit uint32) *stream.Error {
	a, _ = a.of(name)
	return stream.Errorf(stream.CodeLimitExceeded,
		"This request would exceed the limit of %d streams in CREATING state for the account %s in %s.", limit, a.ID, a.Region)
}

// NoConsumer says that a stream has no such consumer.
func (a Account) NoConsumer(consumer, name string) *stream.Error {
	a, name = a.of(name)
	return stream.Errorf(stream.CodeNotFound, "Consumer %s of stream %s under account %s not found.", consumer, name, a.ID)
}

// ConsumerNotActive refuses the use of a consumer that is being made or removed.
func (a Account) ConsumerNotActive(name string, c *Consumer) *stream.Error {
	a, name = a.of(name)
	return stream.Errorf(stream.CodeInUse, "Consumer %s with creation timestamp %d under stream %s, account %s is not in ACTIVE status.",
		c.Name, c.CreatedSec, name, a.ID)
}

// Subscribed tells that another subscription reads a shard for a consumer.
func (a Account) Subscribed(r Resource, shard uint32) *stream.Error {
	a, name := a.of(r.Stream)
	return stream.Errorf(stream.CodeInUse, "Another active subscription exists for this consumer: %s:%s:%s:%s",
		a.ID, name, stream.ShardName(shard), r.Consumer)
}

// SubscribedTooSoon refuses a subscription that follows too soon on the consumer's last one.
func (a Account) SubscribedTooSoon(r Resource, shard uint32) *stream.Error {
	a, name := a.of(r.Stream)
	return stream.Errorf(stream.CodeLimitExceeded, "Rate exceeded for consumer %s on %s in stream %s under account %s.",
		r.Consumer, stream.ShardName(shard), name, a.ID)
}

// RateExceeded refuses a call about a stream that comes too soon.
func (a Account) RateExceeded(name string) *stream.Error {
	a, name = a.of(name)
	return stream.Errorf(stream.CodeLimitExceeded, "Rate exceeded for stream %s under account %s.", name, a.ID)
}

// ShardRateExceeded refuses records, or iterators, that come too fast for a shard.
func (a Account) ShardRateExceeded(index uint32, name string) *stream.Error {
	a, name = a.of(name)
	return stream.Errorf(stream.CodeThroughputExceeded, "Rate exceeded for shard %s in stream %s under account %s.",
		stream.ShardName(index), name, a.ID)
}

// ReadRateExceeded refuses a read that comes too soon for a shard.
func (a Account) ReadRateExceeded(index uint32, name string) *stream.Error {
	a, name = a.of(name)
	return stream.Errorf(stream.CodeThroughputExceeded, "Rate exceeded for Shard - %s/%s/%s", a.ID, name, stream.ShardName(index))
}

// NoDelivery says that there is no delivery stream of that name.
func (a Account) NoDelivery(name string) *stream.Error {
	what := deliveryKind(name)
	a, name = a.of(name)
	return stream.Errorf(stream.CodeNotFound, "%s %s under account %s not found.", what, name, a.ID)
}

// deliveryKind is what callers call a delivery stream of that full name.
func deliveryKind(full string) string {
	if stream.IsChannel(full) {
		return "Channel"
	}
	return "Firehose"
}
