package firehose

import (
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
)

// The shapes that operations share, with the constraints of the service's model.
var (
	deliveryName = shapes.Matching(1, 64, shape.Regexp(`[a-zA-Z0-9_.-]+`, "example", "no spaces"))
	roleARN      = shapes.Matching(1, 512,
		shape.Regexp(`arn:.*:iam::\d{12}:role/[a-zA-Z_0-9+=,.@\-_/]+`, "arn:aws:iam::000000000000:role/example", "arn:aws:s3:::example"))
	bucketARN = shapes.Matching(1, 2048, shape.Regexp(`arn:.*:s3:::[\w\.\-]{1,255}`, "arn:aws:s3:::example", "example"))
	streamARN = shapes.Matching(1, 512,
		shape.Regexp(`arn:.*:kinesis:.*:\d{12}:stream/[a-zA-Z0-9_.-]+`, "arn:aws:kinesis:us-east-1:000000000000:stream/example", "arn:aws:s3:::example"))
	kmsKeyARN = shapes.Matching(1, 512,
		shape.Regexp(`arn:.*:kms:.*:\d{12}:(key|alias)/[a-zA-Z_0-9+=,.@\-_/]+`, "arn:aws:kms:us-east-1:000000000000:key/example", "example"))
	prefix        = shapes.Text(0, 1024)
	boolean       = &shape.Shape{Kind: shape.Boolean, Name: "BooleanObject"}
	pageLimit     = shapes.Integer(1, 10_000)
	data          = &shape.Shape{Kind: shape.Blob, Name: "Data", Bounds: shape.Between(0, 1_024_000)}
	destinationID = shapes.Matching(1, 100, shape.Regexp(`[a-zA-Z0-9-]+`, "destinationId-000000000001", "a b"))
	version       = shapes.Matching(1, 50, shape.Regexp(`[0-9]+`, "1", "one"))
	record        = shapes.Structure("Record", shapes.Required("Data", data, "the record's data"))
)

// named is the input of an operation on a delivery stream.
func named(name string, members ...shape.Member) *shape.Shape {
	return shapes.Structure(name, append([]shape.Member{shapes.Required("DeliveryStreamName", deliveryName, "the delivery stream")}, members...)...)
}

// missing is a structure that asks for something that is not there. Its own members are not
// looked at.
func missing(name string) shape.Member { return shapes.Unsupported(name, shapes.Structure(name)) }

// isEmpty reports whether v is an empty string or list, which Terraform sends for an argument that is not set.
func isEmpty(kind shape.Kind, v shape.Value) bool {
	return (kind == shape.String || kind == shape.List) && len(v.Bytes)+len(v.Items) == 0
}
