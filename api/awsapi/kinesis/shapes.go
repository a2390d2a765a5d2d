package kinesis

import (
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
)

// The shapes that operations share, with the constraints of the service's model.
var (
	streamName = shapes.Matching(1, 128, namePattern)
	streamARN  = shapes.Matching(1, 2048, shape.Regexp(`arn:aws.*:kinesis:.*:\d{12}:stream/\S+`,
		"arn:aws:kinesis:us-east-1:000000000000:stream/example", "arn:aws:s3:::example"))
	streamID     = shapes.Matching(1, 24, shape.Regexp(`[a-z0-9]{20}-[a-z0-9]{3}`, "abcdefghij0123456789-abc", "ABC"))
	consumerName = shapes.Matching(1, 128, namePattern)
	consumerARN  = shapes.Matching(1, 2048,
		shape.Regexp(`^(arn):aws.*:kinesis:.*:\d{12}:.*stream\/[a-zA-Z0-9_.-]+\/consumer\/[a-zA-Z0-9_.-]+:[0-9]+`,
			"arn:aws:kinesis:us-east-1:000000000000:stream/example/consumer/reader:1762300800",
			"arn:aws:kinesis:us-east-1:000000000000:stream/example"))
	resourceARN = &shape.Shape{
		Kind: shape.String, Name: "ResourceARN", Bounds: shape.Between(1, 2048),
		// The model's pattern also admits channels, but none of these operations takes one.
		Pattern: shape.Regexp(`arn:aws.*:kinesis:.*:\d{12}:.*(stream|queue)/\S+`,
			"arn:aws:kinesis:us-east-1:000000000000:stream/example", "arn:aws:kinesis:us-east-1:000000000000:channel/example"),
	}
	shardID      = shapes.Matching(1, 128, namePattern)
	nextToken    = shapes.Text(1, 1_048_576)
	pageLimit    = shapes.Integer(1, 10_000)
	shardCount   = &shape.Shape{Kind: shape.Integer, Name: "PositiveInteger", Bounds: shape.AtLeast(1)}
	mibps        = shapes.Integer(0, 10_240)
	maxRecordKiB = shapes.Integer(1024, 10_240)
	timestamp    = &shape.Shape{Kind: shape.Timestamp, Name: "Timestamp"}
	boolean      = &shape.Shape{Kind: shape.Boolean, Name: "Boolean"}
	hours        = &shape.Shape{Kind: shape.Integer, Name: "RetentionPeriodHours"}
	data         = &shape.Shape{Kind: shape.Blob, Name: "Data", Bounds: shape.Between(0, 10_485_760)}
	partitionKey = shapes.Text(1, 256)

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

// addressed is the input of an operation on a stream that is named or given by ARN.
func addressed(name string, members ...shape.Member) *shape.Shape {
	return shapes.Structure(name, append([]shape.Member{
		shapes.Optional("StreamName", streamName, "the stream's name"),
		shapes.Optional("StreamARN", streamARN, "the stream's ARN, in addition to or instead of its name"),
		shapes.Optional("StreamId", streamID, "reserved, ignored"),
	}, members...)...)
}

// ofResource is the input of an operation on a stream, consumer or queue.
func ofResource(name string, members ...shape.Member) *shape.Shape {
	return shapes.Structure(name, append([]shape.Member{
		shapes.Required("ResourceARN", resourceARN, "a stream, consumer or queue"),
		shapes.Optional("StreamId", streamID, "reserved, ignored"),
	}, members...)...)
}

// ofConsumer is the input of an operation on a consumer.
func ofConsumer(name string) *shape.Shape {
	return shapes.Structure(name,
		shapes.Optional("StreamARN", streamARN, "the consumer's stream, used with ConsumerName"),
		shapes.Optional("ConsumerName", consumerName, "the consumer's name, used with StreamARN"),
		shapes.Optional("ConsumerARN", consumerARN, "the consumer's ARN, in addition to or instead of StreamARN and ConsumerName"),
		shapes.Optional("StreamId", streamID, "reserved, ignored"),
	)
}
