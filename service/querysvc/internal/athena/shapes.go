package athena

import (
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/service/querysvc/internal/execution"
)

func text(least, most int64) *shape.Shape {
	return &shape.Shape{Kind: shape.String, Bounds: shape.Between(least, most)}
}

func enum(values ...string) *shape.Shape { return &shape.Shape{Kind: shape.String, Enum: values} }

func list(element *shape.Shape, least, most int64) *shape.Shape {
	return &shape.Shape{Kind: shape.List, Element: element, Bounds: shape.Between(least, most)}
}

func input(members ...shape.Member) *shape.Shape {
	return &shape.Shape{Kind: shape.Structure, Members: members}
}

// structure returns an optional member whose shape has the member's name.
func structure(name, doc string, members ...shape.Member) shape.Member {
	return optional(name, &shape.Shape{Kind: shape.Structure, Name: name, Members: members}, doc)
}

func required(name string, s *shape.Shape, doc string) shape.Member {
	return shape.Member{Name: name, Shape: s, Required: true, Doc: doc}
}

func optional(name string, s *shape.Shape, doc string) shape.Member {
	return shape.Member{Name: name, Shape: s, Doc: doc}
}

// unsupported returns a member that is rejected by name, unless it is a boolean and false.
func unsupported(name string, s *shape.Shape) shape.Member {
	return shape.Member{Name: name, Shape: s, Missing: true, Doc: "not supported"}
}

func maxResults(least, most int64) shape.Member {
	return optional("MaxResults", &shape.Shape{Kind: shape.Integer, Bounds: shape.Between(least, most)}, "the largest size of a page")
}

var (
	boolean      = &shape.Shape{Kind: shape.Boolean}
	anyStructure = &shape.Shape{Kind: shape.Structure}
	identifier   = text(1, 128)
	sqlText      = text(1, execution.MaxSQLBytes)
	groupName    = &shape.Shape{Kind: shape.String, Pattern: shape.Regexp(`[a-zA-Z0-9._-]{1,128}`, "reports", "a/b")}

	optionalGroup = optional("WorkGroup", groupName, "the workgroup; `primary` by default")
	requiredGroup = required("WorkGroup", groupName, "the workgroup")
	description   = optional("Description", text(0, 1024), "free text")
	nextToken     = optional("NextToken", text(1, 1024), "from the previous page")
	requestToken  = optional("ClientRequestToken", text(32, 128), "a repeated request with the same token returns the same ID")
	encryption    = unsupported("EncryptionConfiguration", anyStructure)

	resultMembers = []shape.Member{
		optional("OutputLocation", text(0, 1024), "the `s3://` folder for result files"),
		optional("ExpectedBucketOwner", text(12, 12), "must be the caller's account"),
		structure("AclConfiguration", "has no effect: a bucket's owner owns all its objects", required("S3AclOption", enum("BUCKET_OWNER_FULL_CONTROL"), "the canned ACL")),
		encryption,
	}
	resultConfiguration = structure("ResultConfiguration", "where results go", resultMembers...)
)
