package awsmodel

import (
	"maps"
	"path"
	"slices"
	"time"
)

const arnPrefix = "arn:aws:kinesis:eu-west-1:111122223333:stream/"

// ARN returns the stream's ARN.
func (st *Stream) ARN() string { return arnPrefix + st.name }

func (s *Service) listStreams(in *request) any {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(s.streams)), func(name string) bool { return name <= in.ExclusiveStartStreamName })
	count := min(s.pageSize(in.Limit, 100), len(names))
	return Object{"StreamNames": append([]string{}, names[:count]...), "HasMoreStreams": count < len(names)}
}

func (st *Stream) summary(*request) any {
	open := 0
	for _, sh := range st.shards {
		if sh.end == nil {
			open++
		}
	}
	summary := Object{
		"StreamName": st.name, "StreamARN": st.ARN(), "StreamStatus": "ACTIVE", "StreamCreationTimestamp": st.created.Unix(),
		"RetentionPeriodHours": int(st.retention / time.Hour), "StreamModeDetails": Object{"StreamMode": "PROVISIONED"},
		"EnhancedMonitoring": []Object{{"ShardLevelMetrics": []string{}}}, "EncryptionType": "NONE",
		"OpenShardCount": open, "ConsumerCount": len(st.consumers),
	}
	if st.service.options.QueueCount {
		summary["QueueCount"], summary["ChannelCount"] = 0, 0
	}
	return Object{"StreamDescriptionSummary": summary}
}

// listShards gives out tokens that are the stream's ARN and the ID of the last listed shard.
func (st *Stream) listShards(in *request) any {
	if in.NextToken != "" && in.StreamName != "" {
		return invalidArgument
	}
	listed, size := []Object{}, st.service.pageSize(0, 1000)
	for _, sh := range st.shards {
		if sh.expired || ShardID(sh.index) <= path.Base(in.NextToken) {
			continue
		}
		if len(listed) == size {
			return Object{"Shards": listed, "NextToken": st.ARN() + "/" + listed[size-1]["ShardId"].(string)}
		}
		numbers := Object{"StartingSequenceNumber": sh.start.String()}
		if sh.end != nil {
			numbers["EndingSequenceNumber"] = sh.end.String()
		}
		described := Object{"ShardId": ShardID(sh.index), "HashKeyRange": sh.hashKeys(), "SequenceNumberRange": numbers}
		for i, parent := range sh.parents {
			described[[]string{"ParentShardId", "AdjacentParentShardId"}[i]] = ShardID(parent)
		}
		listed = append(listed, described)
	}
	return Object{"Shards": listed}
}

func (sh *shard) hashKeys() Object {
	return Object{"StartingHashKey": sh.low.String(), "EndingHashKey": sh.high.String()}
}

func (st *Stream) childShards(parent *shard) (children []Object) {
	for _, sh := range st.shards {
		if !slices.Contains(sh.parents, parent.index) {
			continue
		}
		var parents []string
		for _, index := range sh.parents {
			parents = append(parents, ShardID(index))
		}
		children = append(children, Object{"ShardId": ShardID(sh.index), "ParentShards": parents, "HashKeyRange": sh.hashKeys()})
	}
	return children
}
