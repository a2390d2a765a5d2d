package kinesis

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
)

func (s service) listTagsForResource() awsapi.Operation {
	return awsapi.Operation{
		Name:     "ListTagsForResource",
		Doc:      "Lists the tags of a stream, consumer or queue, sorted by key.",
		Input:    ofResource("ListTagsForResourceInput"),
		Errors:   tagErrors,
		Resource: s.aboutResource,
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			of, err := s.resource(r)
			if err != nil {
				return nil, err
			}
			tags, err := of.Tags(ctx)
			if err != nil {
				return nil, err
			}
			return func(o shape.Out) { tagList(o, tags) }, nil
		},
	}
}
