package kinesis

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/broker"
)

// maxTags is how many tags a stream or consumer can have.
const maxTags = 50

func (s service) listTagsForStream() awsapi.Operation {
	return awsapi.Operation{
		Name: "ListTagsForStream",
		Doc:  "Lists the tags of a stream, sorted by key.",
		Input: addressed("ListTagsForStreamInput",
			shapes.Optional("ExclusiveStartTagKey", tagKey, "start after this key"),
			shapes.Optional("Limit", shapes.Integer(1, maxTags), "tags per page"),
		),
		Errors:   []string{awsapi.CodeResourceNotFound, awsapi.CodeInvalidArgument, awsapi.CodeLimitExceeded},
		Resource: s.aboutStream,
		Handle: shapes.On(s.stream, func(ctx context.Context, r *awsapi.Request, name string) (shape.Reply, error) {
			tags, err := s.broker.StreamTags(ctx, name)
			if err != nil {
				return nil, err
			}
			after := r.Text("ExclusiveStartTagKey")
			page, more := shapes.Page(tags, r.Int("Limit", maxTags), func(t broker.Tag) bool { return t.Key > after })
			return func(o shape.Out) {
				tagList(o, page)
				o.Bool("HasMoreTags", more)
			}, nil
		}),
	}
}
