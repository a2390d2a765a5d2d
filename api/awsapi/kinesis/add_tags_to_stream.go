package kinesis

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
)

func (s service) addTagsToStream() awsapi.Operation {
	return awsapi.Operation{
		Name:     "AddTagsToStream",
		Doc:      "Adds tags to a stream, or replaces their values. A stream can have 50 tags.",
		Input:    addressed("AddTagsToStreamInput", shapes.Required("Tags", tagMap, "keys and values")),
		Errors:   tagErrors,
		Resource: s.aboutStream,
		Handle: shapes.On(s.stream, func(ctx context.Context, r *awsapi.Request, name string) (shape.Reply, error) {
			tags, err := tagsOf(r, s.bearer(name))
			if err != nil {
				return nil, err
			}
			return nil, s.broker.ChangeStreamTags(ctx, name, tags, nil)
		}),
	}
}
