package kinesis

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
)

func (s service) untagResource() awsapi.Operation {
	return awsapi.Operation{
		Name:     "UntagResource",
		Doc:      "Removes tags from a stream, consumer or queue. Unknown keys are ignored.",
		Input:    ofResource("UntagResourceInput", shapes.Required("TagKeys", tagKeys, "the tag keys")),
		Errors:   tagErrors,
		Resource: s.aboutResource,
		Handle: shapes.On(s.resource, func(ctx context.Context, r *awsapi.Request, of labeled) (shape.Reply, error) {
			keys, err := tagKeysOf(r, of.description)
			if err != nil {
				return nil, err
			}
			return nil, of.ChangeTags(ctx, nil, keys)
		}),
	}
}
