package metadata

import "github.com/runnel-io/runnel/stream"

// This file words the errors with which the metadata rejects a change of a stream. Clients
// of the Kinesis API may match these texts, so they must not change.

// streamErrors creates the errors about one stream. Name has no account or region.
type streamErrors struct{ Account, Region, Name string }

// ScaleTooOften rejects a change of the shard count beyond the daily limit.
func (s streamErrors) ScaleTooOften(limit uint32) *stream.Error {
	return stream.Errorf(stream.CodeLimitExceeded,
		"Stream %s under account %s has been scaled %d times within the last 24 hours, which is the limit.", s.Name, s.Account, limit)
}

// ScaleOutOfRange rejects a target shard count outside least to most.
func (s streamErrors) ScaleOutOfRange(current, target, least, most int) *stream.Error {
	return stream.Errorf(stream.CodeLimitExceeded,
		"UpdateShardCount cannot change stream %s under account %s from %d to %d open shards: the target must be from %d to %d.",
		s.Name, s.Account, current, target, least, most)
}

// ConsumerExists rejects a second consumer with the same name.
func (s streamErrors) ConsumerExists(consumer string) *stream.Error {
	return stream.Errorf(stream.CodeInUse, "Consumer %s of stream %s under account %s already exists.", consumer, s.Name, s.Account)
}

// HasConsumers rejects the deletion of a stream with registered consumers.
func (s streamErrors) HasConsumers(n int) *stream.Error {
	return stream.Errorf(stream.CodeInUse, "Stream %s under account %s has %d registered consumers. "+
		"Deregister them, or set EnforceConsumerDeletion.", s.Name, s.Account, n)
}

// TooManyConsumers rejects a consumer beyond the limit.
func (s streamErrors) TooManyConsumers(limit uint32) *stream.Error {
	return stream.Errorf(stream.CodeLimitExceeded, "Stream %s under account %s has %d registered consumers, which is the limit.", s.Name, s.Account, limit)
}

// TooManyConsumersCreating rejects a consumer while too many are being registered.
func (s streamErrors) TooManyConsumersCreating(limit uint32) *stream.Error {
	return stream.Errorf(stream.CodeLimitExceeded,
		"Stream %s under account %s has %d consumers in CREATING state, which is the limit.", s.Name, s.Account, limit)
}

// TooManyTags rejects tags beyond the limit. AWS's own text says 10, although it allows 50.
func (s streamErrors) TooManyTags(limit int) *stream.Error {
	return stream.Errorf(stream.CodeInvalidArgument, "Failed to add tags to stream %s under account %s "+
		"because a given stream cannot have more than %d tags associated with it.", s.Name, s.Account, limit)
}

// TooManyOnDemand rejects an on-demand stream beyond the account's limit.
func (s streamErrors) TooManyOnDemand(limit uint32) *stream.Error {
	return stream.Errorf(stream.CodeLimitExceeded,
		"This request would exceed the limit of %d on-demand streams for the account %s in %s.", limit, s.Account, s.Region)
}

// SwitchedTooOften rejects a change of mode beyond the daily limit.
func (s streamErrors) SwitchedTooOften(limit uint32) *stream.Error {
	return stream.Errorf(stream.CodeLimitExceeded,
		"The mode of stream %s under account %s has been switched %d times within the last 24 hours, which is the limit.", s.Name, s.Account, limit)
}

// TooManyDataKeys rejects a start of encryption when the stream has too many data keys.
func (s streamErrors) TooManyDataKeys(limit int) *stream.Error {
	return stream.Errorf(stream.CodeLimitExceeded,
		"Encryption of stream %s under account %s has been started %d times, which is the limit while records under each data key are retained.", s.Name, s.Account, limit)
}

// RekeyedTooOften rejects a start of encryption beyond the daily limit.
func (s streamErrors) RekeyedTooOften(limit uint32) *stream.Error {
	return stream.Errorf(stream.CodeLimitExceeded,
		"Encryption of stream %s under account %s has been changed %d times within the last 24 hours, which is the limit.", s.Name, s.Account, limit)
}

// OtherKey rejects stopping encryption with a key that is not in use.
func (s streamErrors) OtherKey(key string) *stream.Error {
	return stream.Errorf(stream.CodeInvalidArgument, "Stream %s under account %s is not encrypted with key %s.", s.Name, s.Account, key)
}

// ScatterNeedsOnDemand rejects automatic record distribution for a provisioned stream.
func (s streamErrors) ScatterNeedsOnDemand() *stream.Error {
	return stream.Errorf(stream.CodeInvalidArgument,
		"RecordDistributionStrategy=AUTO is only supported for on-demand streams. Stream [%s] is using PROVISIONED mode.", s.Name)
}

// WarmNeedsOnDemand rejects warm throughput for a provisioned stream.
func (s streamErrors) WarmNeedsOnDemand() *stream.Error {
	return stream.Errorf(stream.CodeInvalidArgument,
		"WarmThroughputMiBps is only supported for on-demand streams. Stream [%s] is using PROVISIONED mode.", s.Name)
}

// WarmNeedsCommitment rejects warm throughput without a billing commitment.
func (s streamErrors) WarmNeedsCommitment() *stream.Error {
	return stream.Errorf(stream.CodeInvalidArgument,
		"WarmThroughputMiBps of stream [%s] needs the account's MinimumThroughputBillingCommitment to be ENABLED.", s.Name)
}

// OnDemandOnly rejects resharding an on-demand stream.
func (s streamErrors) OnDemandOnly() *stream.Error {
	return stream.Errorf(stream.CodeValidation, "Request is invalid. Stream %s under account %s is in On-Demand mode.", s.Name, s.Account)
}

// BadSplit rejects a split at a hash key that is not inside the shard.
func (s streamErrors) BadSplit(shard uint32, at stream.HashKey, r stream.HashRange) *stream.Error {
	return stream.Errorf(stream.CodeInvalidArgument,
		"NewStartingHashKey %s used in SplitShard() on shard %s in stream %s under account %s is not both greater than one plus "+
			"the shard's StartingHashKey %s and less than the shard's EndingHashKey %s.",
		at, stream.ShardName(shard), s.Name, s.Account, r.Start, r.End)
}

// NotAdjacent rejects a merge of shards that are not neighbors.
func (s streamErrors) NotAdjacent(shard, adjacent uint32) *stream.Error {
	return stream.Errorf(stream.CodeInvalidArgument,
		"Shards %s and %s in stream %s under account %s are not an adjacent pair of shards eligible for merging",
		stream.ShardName(shard), stream.ShardName(adjacent), s.Name, s.Account)
}

// retentionTooShort rejects a retention below the limit.
func retentionTooShort(hours int) *stream.Error {
	return stream.Errorf(stream.CodeInvalidArgument,
		"Minimum allowed retention period is %d hours. Requested retention period (%d hours) is too short.",
		stream.MinRetentionHours, hours)
}

// retentionTooLong rejects a retention above the limit.
func retentionTooLong(hours int) *stream.Error {
	return stream.Errorf(stream.CodeInvalidArgument,
		"Maximum allowed retention period is %d hours. Requested retention period (%d hours) is too long.",
		stream.MaxRetentionHours, hours)
}

// RetentionShrinks rejects an increase to a shorter retention.
func (s streamErrors) RetentionShrinks(hours, existing uint32) *stream.Error {
	return stream.Errorf(stream.CodeInvalidArgument,
		"Requested retention period (%d hours) for stream %s can not be shorter than existing retention period (%d hours). "+
			"Use DecreaseRetentionPeriod API.", hours, s.Name, existing)
}

// RetentionGrows rejects a decrease to a longer retention.
func (s streamErrors) RetentionGrows(hours, existing uint32) *stream.Error {
	return stream.Errorf(stream.CodeInvalidArgument,
		"Requested retention period (%d hours) for stream %s can not be longer than existing retention period (%d hours). "+
			"Use IncreaseRetentionPeriod API.", hours, s.Name, existing)
}
