package firehose

import "github.com/runnel-io/runnel/api/awsapi/shape"

// The shapes that operations share, with the constraints of the service's model.
var (
	deliveryName = &shape.Shape{
		Kind: shape.String, Name: "DeliveryStreamName", Bounds: shape.Between(1, 64),
		Pattern: shape.Regexp(`[a-zA-Z0-9_.-]+`, "example", "no spaces"),
	}
	roleARN = &shape.Shape{
		Kind: shape.String, Name: "RoleARN", Bounds: shape.Between(1, 512),
		Pattern: shape.Regexp(`arn:.*:iam::\d{12}:role/[a-zA-Z_0-9+=,.@\-_/]+`, "arn:aws:iam::000000000000:role/example", "arn:aws:s3:::example"),
	}
	bucketARN = &shape.Shape{
		Kind: shape.String, Name: "BucketARN", Bounds: shape.Between(1, 2048),
		Pattern: shape.Regexp(`arn:.*:s3:::[\w\.\-]{1,255}`, "arn:aws:s3:::example", "example"),
	}
	streamARN = &shape.Shape{
		Kind: shape.String, Name: "KinesisStreamARN", Bounds: shape.Between(1, 512),
		Pattern: shape.Regexp(`arn:.*:kinesis:.*:\d{12}:stream/[a-zA-Z0-9_.-]+`, "arn:aws:kinesis:us-east-1:000000000000:stream/example", "arn:aws:s3:::example"),
	}
	kmsKeyARN = &shape.Shape{
		Kind: shape.String, Name: "AWSKMSKeyARN", Bounds: shape.Between(1, 512),
		Pattern: shape.Regexp(`arn:.*:kms:.*:\d{12}:(key|alias)/[a-zA-Z_0-9+=,.@\-_/]+`, "arn:aws:kms:us-east-1:000000000000:key/example", "example"),
	}
	prefix        = &shape.Shape{Kind: shape.String, Name: "Prefix", Bounds: shape.Between(0, 1024)}
	boolean       = &shape.Shape{Kind: shape.Boolean, Name: "BooleanObject"}
	pageLimit     = &shape.Shape{Kind: shape.Integer, Name: "DescribeDeliveryStreamInputLimit", Bounds: shape.Between(1, 10_000)}
	data          = &shape.Shape{Kind: shape.Blob, Name: "Data", Bounds: shape.Between(0, 1_024_000)}
	destinationID = &shape.Shape{
		Kind: shape.String, Name: "DestinationId", Bounds: shape.Between(1, 100), Pattern: shape.Regexp(`[a-zA-Z0-9-]+`, "destinationId-000000000001", "a b"),
	}
	version = &shape.Shape{
		Kind: shape.String, Name: "DeliveryStreamVersionId", Bounds: shape.Between(1, 50), Pattern: shape.Regexp(`[0-9]+`, "1", "one"),
	}
	record = input("Record", required("Data", data, "the record's data"))
)

func input(name string, members ...shape.Member) *shape.Shape {
	return &shape.Shape{Kind: shape.Structure, Name: name, Members: members}
}

// named is the input of an operation on a delivery stream.
func named(name string, members ...shape.Member) *shape.Shape {
	return input(name, append([]shape.Member{required("DeliveryStreamName", deliveryName, "the delivery stream")}, members...)...)
}

func required(name string, s *shape.Shape, doc string) shape.Member {
	return shape.Member{Name: name, Shape: s, Required: true, Doc: doc}
}

func optional(name string, s *shape.Shape, doc string) shape.Member {
	return shape.Member{Name: name, Shape: s, Doc: doc}
}

func enum(name string, values ...string) *shape.Shape {
	return &shape.Shape{Kind: shape.String, Name: name, Enum: values}
}

func text(name string, low, high int64) *shape.Shape {
	return &shape.Shape{Kind: shape.String, Name: name, Bounds: shape.Between(low, high)}
}

func integer(name string, low, high int64) *shape.Shape {
	return &shape.Shape{Kind: shape.Integer, Name: name, Bounds: shape.Between(low, high)}
}

// missing is a structure that asks for something that is not there. Its own members are not
// looked at.
func missing(name string) shape.Member { return refused(name, input(name)) }

// refused is a member of any kind by which a request is refused: the kind must be the right one,
// or callers hear of that instead.
func refused(name string, s *shape.Shape) shape.Member {
	return shape.Member{Name: name, Shape: s, Missing: true, Doc: "not supported: a request that sets it is rejected"}
}

// built refuses a request that asks for what is not there. path has a dot at its end.
func built(r shape.Struct, path string) error {
	for i := range r.Shape.Members {
		m := &r.Shape.Members[i]
		name := path + m.Name
		switch {
		case !r.At(i).Set:
		case m.Missing && (m.Shape.Kind == shape.String || m.Shape.Kind == shape.List) && len(r.At(i).Bytes)+len(r.At(i).Items) == 0:
			// An empty value asks for nothing. Terraform sends it for an argument that is not set.
		case m.Missing:
			return unavailable(name)
		case m.Shape.Kind == shape.Structure:
			if err := built(r.Inner(m.Name), name+"."); err != nil {
				return err
			}
		case m.Shape.Kind == shape.List && m.Shape.Element.Kind == shape.Structure:
			for _, one := range r.List(m.Name) {
				if err := built(one, name+"."); err != nil {
					return err
				}
			}
		}
	}
	return nil
}
