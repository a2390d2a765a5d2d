package kinesis

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
)

func (s service) tagResource() awsapi.Operation {
	return awsapi.Operation{
		Name:     "TagResource",
		Doc:      "Adds tags to a stream, consumer or queue, or replaces their values. A resource can have 50 tags.",
		Input:    ofResource("TagResourceInput", shapes.Required("Tags", tagMap, "keys and values")),
		Errors:   tagErrors,
		Resource: s.aboutResource,
		Handle: shapes.On(s.resource, func(ctx context.Context, r *awsapi.Request, of labeled) (shape.Reply, error) {
			tags, err := tagsOf(r, of.description)
			if err != nil {
				return nil, err
			}
			return nil, of.ChangeTags(ctx, tags, nil)
		}),
	}
}
