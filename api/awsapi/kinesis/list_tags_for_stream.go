package kinesis

import (
	"context"
	"slices"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/broker"
)

// maxTags is how many tags a stream or consumer can have.
const maxTags = 50

func (s service) listTagsForStream() awsapi.Operation {
	return awsapi.Operation{
		Name: "ListTagsForStream",
		Doc:  "Lists the tags of a stream, sorted by key.",
		Input: addressed("ListTagsForStreamInput",
			optional("ExclusiveStartTagKey", tagKey, "start after this key"),
			optional("Limit", &shape.Shape{Kind: shape.Integer, Name: "Limit", Bounds: shape.Between(1, maxTags)}, "tags per page"),
		),
		Errors:   []string{awsapi.CodeResourceNotFound, awsapi.CodeInvalidArgument, awsapi.CodeLimitExceeded},
		Resource: s.aboutStream,
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			name, err := s.stream(r)
			if err != nil {
				return nil, err
			}
			tags, err := s.broker.StreamTags(ctx, name)
			if err != nil {
				return nil, err
			}
			if after := r.Text("ExclusiveStartTagKey"); after != "" {
				tags = slices.DeleteFunc(slices.Clone(tags), func(t broker.Tag) bool { return t.Key <= after })
			}
			page := tags[:min(len(tags), int(r.Int("Limit", maxTags)))]
			return func(o shape.Out) {
				tagList(o, page)
				o.Bool("HasMoreTags", len(page) < len(tags))
			}, nil
		},
	}
}
