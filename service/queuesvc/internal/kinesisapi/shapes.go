package kinesisapi

import (
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/queuesvc/internal/control"
)

var (
	queueARN          = shapes.Required("QueueARN", arnOf("queue"), "the queue")
	streamARN         = shapes.Required("StreamARN", arnOf("stream"), "the stream")
	timestamp         = &shape.Shape{Kind: shape.Timestamp}
	visibilitySeconds = shapes.Integer(0, control.MaxVisibilitySeconds)

	queueName = shapes.Matching(1, 128, shape.Regexp(`[a-zA-Z0-9_.-]+`, "example", "no spaces"))
	tagMap    = &shape.Shape{Kind: shape.Map, Bounds: shape.Between(1, 200), Key: shapes.Text(1, 128), Element: shapes.Text(0, 256)}

	startingPosition = shapes.Structure("QueueStartingPosition",
		shapes.Required("Type", shapes.Enum(string(control.TrimHorizon), string(control.Latest), string(control.AtTimestamp)), "the kind of position"),
		shapes.Optional("Timestamp", timestamp, "required for AT_TIMESTAMP, and not allowed otherwise"),
	)
	queueAttributes = shapes.Structure("QueueAttributes",
		shapes.Optional("VisibilityTimeoutSeconds", visibilitySeconds, "how long a received record stays hidden; initially 30"),
		shapes.Optional("DeadLetterConfiguration", shapes.Structure("DeadLetterConfiguration",
			shapes.Required("TargetType", shapes.Enum(targetBuiltIn, targetNone), "NONE redelivers a record until it is acknowledged or expires"),
			shapes.Optional("MaxReceiveCount", shapes.Integer(1, control.MaxReceiveCount), "required for BUILT_IN, and not allowed for NONE"),
		), "when records become dead letters; initially after 6 receives"),
	)
)

const targetBuiltIn, targetNone = "BUILT_IN", "NONE"

func arnOf(kind string) *shape.Shape {
	s := shapes.Text(1, 2048)
	s.Pattern = shape.Regexp(`arn:aws.*:kinesis:.*:\d{12}:`+kind+`/\S+`, "arn:aws:kinesis:us-east-1:000000000000:"+kind+"/example", "arn:aws:s3:::example")
	return s
}
