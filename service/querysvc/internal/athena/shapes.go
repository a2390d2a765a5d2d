package athena

import (
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/internal/domain/shapes"
	"github.com/runnel-io/runnel/service/querysvc/internal/execution"
)

var (
	text, enum, list                = shapes.Text, shapes.Enum, shapes.List
	required, optional, unsupported = shapes.Required, shapes.Optional, shapes.Unsupported
)

func input(members ...shape.Member) *shape.Shape { return shapes.Structure("", members...) }

// structure returns an optional member whose shape has the member's name.
func structure(name, doc string, members ...shape.Member) shape.Member {
	return optional(name, shapes.Structure(name, members...), doc)
}

func maxResults(least, most int64) shape.Member {
	return optional("MaxResults", shapes.Integer(least, most), "the largest size of a page")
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
