package kinesis

import (
	"github.com/runnel-io/runnel/api/awsapi/shape"
)

// The shapes that operations share, with the constraints of the service's model.
var (
	streamName = &shape.Shape{Kind: shape.String, Name: "StreamName", Bounds: shape.Between(1, 128), Pattern: namePattern}
	streamARN  = &shape.Shape{
		Kind: shape.String, Name: "StreamARN", Bounds: shape.Between(1, 2048),
		Pattern: shape.Regexp(`arn:aws.*:kinesis:.*:\d{12}:stream/\S+`,
			"arn:aws:kinesis:us-east-1:000000000000:stream/example", "arn:aws:s3:::example"),
	}
	streamID = &shape.Shape{
		Kind: shape.String, Name: "StreamId", Bounds: shape.Between(1, 24),
		Pattern: shape.Regexp(`[a-z0-9]{20}-[a-z0-9]{3}`, "abcdefghij0123456789-abc", "ABC"),
	}
	consumerName = &shape.Shape{Kind: shape.String, Name: "ConsumerName", Bounds: shape.Between(1, 128), Pattern: namePattern}
	consumerARN  = &shape.Shape{
		Kind: shape.String, Name: "ConsumerARN", Bounds: shape.Between(1, 2048),
		Pattern: shape.Regexp(`^(arn):aws.*:kinesis:.*:\d{12}:.*stream\/[a-zA-Z0-9_.-]+\/consumer\/[a-zA-Z0-9_.-]+:[0-9]+`,
			"arn:aws:kinesis:us-east-1:000000000000:stream/example/consumer/reader:1762300800",
			"arn:aws:kinesis:us-east-1:000000000000:stream/example"),
	}
	resourceARN = &shape.Shape{
		Kind: shape.String, Name: "ResourceARN", Bounds: shape.Between(1, 2048),
		// The model's pattern also admits channels, but none of these operations takes one.
		Pattern: shape.Regexp(`arn:aws.*:kinesis:.*:\d{12}:.*(stream|queue)/\S+`,
			"arn:aws:kinesis:us-east-1:000000000000:stream/example", "arn:aws:kinesis:us-east-1:000000000000:channel/example"),
	}
	shardID      = &shape.Shape{Kind: shape.String, Name: "ShardId", Bounds: shape.Between(1, 128), Pattern: namePattern}
	nextToken    = &shape.Shape{Kind: shape.String, Name: "NextToken", Bounds: shape.Between(1, 1_048_576)}
	pageLimit    = &shape.Shape{Kind: shape.Integer, Name: "Limit", Bounds: shape.Between(1, 10_000)}
	shardCount   = &shape.Shape{Kind: shape.Integer, Name: "PositiveInteger", Bounds: shape.AtLeast(1)}
	mibps        = &shape.Shape{Kind: shape.Integer, Name: "NaturalInteger", Bounds: shape.Between(0, 10_240)}
	maxRecordKiB = &shape.Shape{Kind: shape.Integer, Name: "MaxRecordSizeInKiB", Bounds: shape.Between(1024, 10_240)}
	timestamp    = &shape.Shape{Kind: shape.Timestamp, Name: "Timestamp"}
	boolean      = &shape.Shape{Kind: shape.Boolean, Name: "Boolean"}
	hours        = &shape.Shape{Kind: shape.Integer, Name: "RetentionPeriodHours"}
	data         = &shape.Shape{Kind: shape.Blob, Name: "Data", Bounds: shape.Between(0, 10_485_760)}
	partitionKey = &shape.Shape{Kind: shape.String, Name: "PartitionKey", Bounds: shape.Between(1, 256)}

	hashKey = &shape.Shape{
		Kind: shape.String, Name: "HashKey",
		Pattern: &shape.Pattern{Text: `0|([1-9]\d{0,38})`, Match: decimal(39), Good: "170141183460469231731687303715884105728", Bad: "01"},
	}
	sequenceNumber = &shape.Shape{
		Kind: shape.String, Name: "SequenceNumber",
		Pattern: &shape.Pattern{
			Text: `0|([1-9]\d{0,128})`, Match: decimal(129),
			Good: "49655962066601463032522589543535113056108699331451682818", Bad: "-1",
		},
	}

	namePattern = &shape.Pattern{Text: `[a-zA-Z0-9_.-]+`, Match: isName, Good: "example", Bad: "no spaces"}
)

func isName(text []byte) bool {
	for _, c := range text {
		if !('a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || c == '_' || c == '.' || c == '-') {
			return false
		}
	}
	return len(text) > 0
}

// decimal matches numbers of up to digits digits without leading zeros.
func decimal(digits int) func([]byte) bool {
	return func(text []byte) bool {
		if len(text) == 0 || len(text) > digits || text[0] == '0' && len(text) > 1 {
			return false
		}
		for _, c := range text {
			if c < '0' || c > '9' {
				return false
			}
		}
		return true
	}
}

// input is the shape of an operation's input.
func input(name string, members ...shape.Member) *shape.Shape {
	return &shape.Shape{Kind: shape.Structure, Name: name, Members: members}
}

// addressed is the input of an operation on a stream that is named or given by ARN.
func addressed(name string, members ...shape.Member) *shape.Shape {
	return input(name, append([]shape.Member{
		optional("StreamName", streamName, "the stream's name"),
		optional("StreamARN", streamARN, "the stream's ARN, in addition to or instead of its name"),
		optional("StreamId", streamID, "reserved, ignored"),
	}, members...)...)
}

// ofResource is the input of an operation on a stream, consumer or queue.
func ofResource(name string, members ...shape.Member) *shape.Shape {
	return input(name, append([]shape.Member{
		required("ResourceARN", resourceARN, "a stream, consumer or queue"),
		optional("StreamId", streamID, "reserved, ignored"),
	}, members...)...)
}

// ofConsumer is the input of an operation on a consumer.
func ofConsumer(name string) *shape.Shape {
	return input(name,
		optional("StreamARN", streamARN, "the consumer's stream, used with ConsumerName"),
		optional("ConsumerName", consumerName, "the consumer's name, used with StreamARN"),
		optional("ConsumerARN", consumerARN, "the consumer's ARN, in addition to or instead of StreamARN and ConsumerName"),
		optional("StreamId", streamID, "reserved, ignored"),
	)
}

func required(name string, s *shape.Shape, doc string) shape.Member {
	return shape.Member{Name: name, Shape: s, Required: true, Doc: doc}
}

func optional(name string, s *shape.Shape, doc string) shape.Member {
	return shape.Member{Name: name, Shape: s, Doc: doc}
}

// enum is a string of a closed set.
func enum(name string, values ...string) *shape.Shape {
	return &shape.Shape{Kind: shape.String, Name: name, Enum: values}
}
