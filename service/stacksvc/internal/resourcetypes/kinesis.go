package resourcetypes

import (
	"cmp"

	"github.com/runnel-io/runnel/service/stacksvc/internal/resourcetypes/internal/props"
)

const kinesisAPI = "Kinesis_20131202"

func kinesisStream() kind {
	return kind{
		api: kinesisAPI, createdBy: "CreateStream",
		properties: `Name ShardCount StreamModeDetails MaxRecordSizeInKiB RecordDistributionStrategy WarmThroughputMiBps
			RetentionPeriodHours:int DesiredShardLevelMetrics[] StreamEncryption{EncryptionType!(KMS) KeyId!}` + tagList,
		check: func(c *checker) {
			c.rejectIf(streamMode(c.p) == "ON_DEMAND" && c.p.Has("ShardCount"), "ShardCount", "an ON_DEMAND stream cannot have a shard count")
		},
		name: naming{path: "Name", maxLength: 128}, arn: "kinesis:stream/", attributes: "Arn=arn", status: "StreamStatus",
		tags: &tagging{list: "ListTagsForStream", add: "AddTagsToStream", remove: "RemoveTagsFromStream", target: "StreamARN"},
		read: func(s *step) object {
			return s.find("DescribeStreamSummary", object{"StreamName": s.name}).Object("StreamDescriptionSummary")
		},
		create: func(s *step) {
			input := s.p.Pick("StreamModeDetails MaxRecordSizeInKiB RecordDistributionStrategy WarmThroughputMiBps")
			if input["StreamName"] = s.name; streamMode(s.p) == "PROVISIONED" {
				input["ShardCount"] = s.p.Int("ShardCount", 1)
			}
			s.do("CreateStream", s.tagged(input))
		},
		update: updateStream, configure: configureStream,
		remove: func(s *step) { s.do("DeleteStream", object{"StreamName": s.name, "EnforceConsumerDeletion": true}) },
	}
}

func streamMode(o object) string {
	return cmp.Or(o.Text("StreamModeDetails.StreamMode"), "PROVISIONED")
}

// updateStream skips what already has its value, because a stream allows only a few changes a day.
func updateStream(s *step) {
	stream, mode := object{"StreamARN": s.arn()}, streamMode(s.p)
	set := func(operation, property, described string, fallback any) {
		wanted := cmp.Or(s.p[property], fallback)
		if s.changed(property) && !props.Contains(cmp.Or(s.found.Get(described), fallback), wanted) {
			s.change(operation, stream.With(object{property: wanted}))
		}
	}
	switchTo := func(to string) {
		if s.changed("StreamModeDetails") && mode == to && streamMode(s.found) != to {
			s.change("UpdateStreamMode", stream.With(object{"StreamModeDetails": object{"StreamMode": to}}))
		}
	}
	switchTo("ON_DEMAND") // the next two settings exist only in this mode
	set("UpdateStreamRecordDistributionStrategy", "RecordDistributionStrategy", "RecordDistributionStrategy", "USER_PARTITION_KEY")
	set("UpdateStreamWarmThroughput", "WarmThroughputMiBps", "WarmThroughput.TargetMiBps", 0)
	switchTo("PROVISIONED")
	set("UpdateMaxRecordSize", "MaxRecordSizeInKiB", "MaxRecordSizeInKiB", 1024)
	if mode != "PROVISIONED" || !s.changed("ShardCount StreamModeDetails") {
		return
	}
	for wanted := s.p.Int("ShardCount", 1); s.err == nil && s.found.Int("OpenShardCount", 0) != wanted; {
		open, next := s.found.Int("OpenShardCount", 0), wanted
		if wanted > 0 { // one call can at most halve or double the count
			next = min(max(wanted, (open+1)/2), 2*open)
		}
		s.change("UpdateShardCount", stream.With(object{"TargetShardCount": next, "ScalingType": "UNIFORM_SCALING"}))
	}
}

func configureStream(s *step) {
	stream := object{"StreamARN": s.arn()}
	switch key := s.p.Text("StreamEncryption.KeyId"); {
	case !s.changed("StreamEncryption"), key == s.found.Text("KeyId"):
	case key != "":
		s.change("StartStreamEncryption", stream.With(s.p.Object("StreamEncryption")))
	default:
		s.change("StopStreamEncryption", stream.With(s.found.Pick("EncryptionType KeyId")))
	}
	if s.changed("DesiredShardLevelMetrics") {
		if s.old.Has("DesiredShardLevelMetrics") {
			s.change("DisableEnhancedMonitoring", stream.With(object{"ShardLevelMetrics": []any{"ALL"}}))
		}
		if metrics := s.p.List("DesiredShardLevelMetrics"); len(metrics) > 0 {
			s.change("EnableEnhancedMonitoring", stream.With(object{"ShardLevelMetrics": metrics}))
		}
	}
	// Retention is last, because a rollback cannot bring expired records back.
	switch hours, current := s.p.Int("RetentionPeriodHours", 24), s.found.Int("RetentionPeriodHours", 0); {
	case !s.changed("RetentionPeriodHours"):
	case hours > current:
		s.change("IncreaseStreamRetentionPeriod", stream.With(object{"RetentionPeriodHours": hours}))
	case hours < current:
		s.change("DecreaseStreamRetentionPeriod", stream.With(object{"RetentionPeriodHours": hours}))
	}
}

func kinesisConsumer() kind {
	return kind{
		api: kinesisAPI, createdBy: "RegisterStreamConsumer", properties: "ConsumerName! StreamARN!" + tagList,
		name: naming{path: "ConsumerName"}, replacedBy: "StreamARN", tags: &tagging{source: "ConsumerARN"}, status: "ConsumerStatus",
		ref: "ConsumerARN", attributes: "ConsumerARN ConsumerName ConsumerStatus ConsumerCreationTimestamp StreamARN",
		read:   reads("DescribeStreamConsumer", "StreamARN ConsumerName", "ConsumerDescription"),
		remove: func(s *step) { s.do("DeregisterStreamConsumer", s.found.Pick("ConsumerARN")) },
	}
}

func kinesisPolicy() kind {
	put := func(s *step) {
		s.do("PutResourcePolicy", object{"ResourceARN": s.name, "Policy": s.p["ResourcePolicy"]})
	}
	return kind{
		api: kinesisAPI, properties: "ResourceArn! ResourcePolicy!:json", name: naming{path: "ResourceArn"},
		content: policyIn("ResourcePolicy"), parent: func(s *step) string { return s.markOf(&tagging{}, s.name) },
		read: func(s *step) object {
			return policy(props.Decode(s.find("GetResourcePolicy", s.p.Pick("ResourceArn")).Text("Policy")))
		},
		create: put, update: put, remove: calls("DeleteResourcePolicy", "ResourceArn"),
	}
}

func kinesisQueue() kind {
	return kind{
		api: kinesisAPI, createdBy: "CreateQueue", properties: tagList + "*", replacedBy: "StreamConfigurationList",
		name: naming{path: "QueueName"}, arn: "kinesis:queue/", tags: &tagging{}, status: "QueueStatus",
		ref: "arn", attributes: "QueueARN QueueStatus QueueCreationTimestamp",
		read: func(s *step) object {
			return s.find("DescribeQueue", object{"QueueARN": s.arn()}).Object("QueueDescription")
		},
		update: func(s *step) {
			defaults := object{"VisibilityTimeoutSeconds": 30, "DeadLetterConfiguration": object{"TargetType": "BUILT_IN", "MaxReceiveCount": 6}}
			s.do("UpdateQueue", object{"QueueARN": s.arn(), "QueueAttributes": defaults.With(s.p.Object("QueueAttributes"))})
		},
		remove: func(s *step) { s.do("DeleteQueue", s.found.Pick("QueueARN")) },
	}
}

// kinesisChannel has tags that no operation can read or change.
func kinesisChannel() kind {
	return kind{
		api: kinesisAPI, createdBy: "CreateChannel", properties: tagList + "*",
		replacedBy: `ServiceExecutionRoleARN StreamConfigurationList EncryptionConfiguration Tags
			S3DestinationConfiguration.StorageConfiguration S3DestinationConfiguration.DeadLetterQueueS3Configuration
			S3TablesDestinationConfiguration.S3TablesConfigurationList S3TablesDestinationConfiguration.DeadLetterQueueS3Configuration`,
		name: naming{path: "ChannelName"}, arn: "kinesis:channel/", status: "ChannelStatus", identity: "ChannelId",
		ref: "arn", attributes: "ChannelARN ChannelId ChannelStatus ChannelCreationTimestamp",
		content: func(s *step) object { return s.p.Omit("Tags LoggingConfiguration") },
		read: func(s *step) object {
			return s.find("DescribeChannel", object{"ChannelARN": s.arn()}).Object("ChannelDescription")
		},
		create: func(s *step) { s.do("CreateChannel", s.p.With(object{"Tags": s.tags()})) },
		update: func(s *step) {
			input := s.changes(object{"LoggingConfiguration": object{"CloudWatchLogs": object{"Enabled": false}}})
			for name := range input.Omit("LoggingConfiguration") {
				input[name] = object{"DataFreshnessInSeconds": s.p.Int(name+".DataFreshnessInSeconds", 300)}
			}
			s.do("UpdateChannel", input.With(s.found.Pick("ChannelARN")))
		},
		remove: func(s *step) { s.do("DeleteChannel", s.found.Pick("ChannelARN")) },
	}
}
