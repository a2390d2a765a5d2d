package kinesis

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
)

func (s service) removeTagsFromStream() awsapi.Operation {
	return awsapi.Operation{
		Name:     "RemoveTagsFromStream",
		Doc:      "Removes tags from a stream. Unknown keys are ignored.",
		Input:    addressed("RemoveTagsFromStreamInput", shapes.Required("TagKeys", tagKeys, "the tag keys")),
		Errors:   tagErrors,
		Resource: s.aboutStream,
		Handle: shapes.On(s.stream, func(ctx context.Context, r *awsapi.Request, name string) (shape.Reply, error) {
			keys, err := tagKeysOf(r, s.bearer(name))
			if err != nil {
				return nil, err
			}
			return nil, s.broker.ChangeStreamTags(ctx, name, nil, keys)
		}),
	}
}
