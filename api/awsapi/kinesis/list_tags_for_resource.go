package kinesis

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
)

func (s service) listTagsForResource() awsapi.Operation {
	return awsapi.Operation{
		Name:     "ListTagsForResource",
		Doc:      "Lists the tags of a stream, consumer or queue, sorted by key.",
		Input:    ofResource("ListTagsForResourceInput"),
		Errors:   tagErrors,
		Resource: s.aboutResource,
		Handle: shapes.On(s.resource, func(ctx context.Context, r *awsapi.Request, of labeled) (shape.Reply, error) {
			tags, err := of.Tags(ctx)
			if err != nil {
				return nil, err
			}
			return func(o shape.Out) { tagList(o, tags) }, nil
		}),
	}
}
