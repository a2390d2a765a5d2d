package athena

import (
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/querysvc/internal/execution"
)

func input(members ...shape.Member) *shape.Shape { return shapes.Structure("", members...) }

// structure returns an optional member whose shape has the member's name.
func structure(name, doc string, members ...shape.Member) shape.Member {
	return shapes.Optional(name, shapes.Structure(name, members...), doc)
}

func maxResults(least, most int64) shape.Member {
	return shapes.Optional("MaxResults", shapes.Integer(least, most), "the largest size of a page")
}

var (
	boolean      = &shape.Shape{Kind: shape.Boolean}
	anyStructure = &shape.Shape{Kind: shape.Structure}
	identifier   = shapes.Text(1, 128)
	sqlText      = shapes.Text(1, execution.MaxSQLBytes)
	groupName    = &shape.Shape{Kind: shape.String, Pattern: shape.Regexp(`[a-zA-Z0-9._-]{1,128}`, "reports", "a/b")}

	optionalGroup = shapes.Optional("WorkGroup", groupName, "the workgroup; `primary` by default")
	requiredGroup = shapes.Required("WorkGroup", groupName, "the workgroup")
	description   = shapes.Optional("Description", shapes.Text(0, 1024), "free text")
	nextToken     = shapes.Optional("NextToken", shapes.Text(1, 1024), "from the previous page")
	requestToken  = shapes.Optional("ClientRequestToken", shapes.Text(32, 128), "a repeated request with the same token returns the same ID")
	encryption    = shapes.Unsupported("EncryptionConfiguration", anyStructure)

	resultMembers = []shape.Member{
		shapes.Optional("OutputLocation", shapes.Text(0, 1024), "the `s3://` folder for result files"),
		shapes.Optional("ExpectedBucketOwner", shapes.Text(12, 12), "must be the caller's account"),
		structure("AclConfiguration", "has no effect: a bucket's owner owns all its objects", shapes.Required("S3AclOption", shapes.Enum("BUCKET_OWNER_FULL_CONTROL"), "the canned ACL")),
		encryption,
	}
	resultConfiguration = structure("ResultConfiguration", "where results go", resultMembers...)
)
