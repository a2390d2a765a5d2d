package kinesisapi

import (
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/service/queuesvc/internal/control"
)

var (
	queueARN          = required("QueueARN", arnOf("queue"), "the queue")
	streamARN         = required("StreamARN", arnOf("stream"), "the stream")
	timestamp         = &shape.Shape{Kind: shape.Timestamp}
	visibilitySeconds = integer(0, control.MaxVisibilitySeconds)

	queueName = &shape.Shape{Kind: shape.String, Bounds: shape.Between(1, 128), Pattern: shape.Regexp(`[a-zA-Z0-9_.-]+`, "example", "no spaces")}
	tagMap    = &shape.Shape{Kind: shape.Map, Bounds: shape.Between(1, 200), Key: text(1, 128), Element: text(0, 256)}

	startingPosition = structure("QueueStartingPosition",
		required("Type", enum(string(control.TrimHorizon), string(control.Latest), string(control.AtTimestamp)), "the kind of position"),
		optional("Timestamp", timestamp, "required for AT_TIMESTAMP, and not allowed otherwise"),
	)
	queueAttributes = structure("QueueAttributes",
		optional("VisibilityTimeoutSeconds", visibilitySeconds, "how long a received record stays hidden; initially 30"),
		optional("DeadLetterConfiguration", structure("DeadLetterConfiguration",
			required("TargetType", enum(targetBuiltIn, targetNone), "NONE redelivers a record until it is acknowledged or expires"),
			optional("MaxReceiveCount", integer(1, control.MaxReceiveCount), "required for BUILT_IN, and not allowed for NONE"),
		), "when records become dead letters; initially after 6 receives"),
	)
)

const targetBuiltIn, targetNone = "BUILT_IN", "NONE"

func arnOf(kind string) *shape.Shape {
	s := text(1, 2048)
	s.Pattern = shape.Regexp(`arn:aws.*:kinesis:.*:\d{12}:`+kind+`/\S+`, "arn:aws:kinesis:us-east-1:000000000000:"+kind+"/example", "arn:aws:s3:::example")
	return s
}

func text(low, high int64) *shape.Shape {
	return &shape.Shape{Kind: shape.String, Bounds: shape.Between(low, high)}
}

func integer(low, high int64) *shape.Shape {
	return &shape.Shape{Kind: shape.Integer, Bounds: shape.Between(low, high)}
}

func enum(values ...string) *shape.Shape { return &shape.Shape{Kind: shape.String, Enum: values} }

func list(most int64, element *shape.Shape) *shape.Shape {
	return &shape.Shape{Kind: shape.List, Bounds: shape.Between(1, most), Element: element}
}

func structure(name string, members ...shape.Member) *shape.Shape {
	return &shape.Shape{Kind: shape.Structure, Name: name, Members: members}
}

func required(name string, s *shape.Shape, doc string) shape.Member {
	return shape.Member{Name: name, Shape: s, Required: true, Doc: doc}
}

func optional(name string, s *shape.Shape, doc string) shape.Member {
	return shape.Member{Name: name, Shape: s, Doc: doc}
}
