package firehose

import (
	"context"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/broker"
)

var (
	tagKey = shapes.Matching(1, 128,
		&shape.Pattern{Text: `^(?!aws:)[\p{L}\p{Z}\p{N}_.:\/=+\-@%]*$`, Match: isTagKey, Good: "team", Bad: "aws:x"})
	tagValue = shapes.Matching(0, 256, shape.Regexp(`[\p{L}\p{Z}\p{N}_.:\/=+\-@%]*`, "data", "a;b"))
	tagList  = shapes.List(shapes.Structure("Tag", shapes.Required("Key", tagKey, "the tag's key"), shapes.Optional("Value", tagValue, "the tag's value")), 1, 50)
	tagKeys  = shapes.List(tagKey, 1, 50)

	inTags    = shape.Regexp(`[\p{L}\p{Z}\p{N}_.:\/=+\-@%]*`, "", "")
	tagErrors = []string{
		awsapi.CodeResourceNotFound, awsapi.CodeResourceInUse, awsapi.CodeInvalidArgument, awsapi.CodeLimitExceeded, awsapi.CodeValidation,
	}
)

// isTagKey is the pattern that Go's regular expressions can not say.
func isTagKey(key []byte) bool { return !strings.HasPrefix(string(key), "aws:") && inTags.Match(key) }

func tagsOf(r *awsapi.Request) ([]broker.Tag, error) {
	var tags []broker.Tag
	for _, t := range r.List("Tags") {
		key := t.Text("Key")
		if slices.ContainsFunc(tags, func(t broker.Tag) bool { return t.Key == key }) {
			return nil, awsapi.InvalidArgument("Tag key " + key + " is given more than once.")
		}
		tags = append(tags, broker.Tag{Key: key, Value: t.Text("Value")})
	}
	return tags, nil
}

func (s service) tag() awsapi.Operation {
	return awsapi.Operation{
		Name: "TagDeliveryStream", Doc: "Adds tags to a delivery stream, or replaces their values.",
		Input:  named("TagDeliveryStreamInput", shapes.Required("Tags", tagList, "the tags")),
		Errors: tagErrors, Resource: s.resource,
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			tags, err := tagsOf(r)
			if err != nil {
				return nil, err
			}
			return shapes.Empty(s.broker.TagDelivery(ctx, s.name(r), tags, nil))
		},
	}
}

func (s service) untag() awsapi.Operation {
	return awsapi.Operation{
		Name: "UntagDeliveryStream", Doc: "Removes tags from a delivery stream.",
		Input:  named("UntagDeliveryStreamInput", shapes.Required("TagKeys", tagKeys, "the tag keys")),
		Errors: tagErrors, Resource: s.resource,
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			return shapes.Empty(s.broker.TagDelivery(ctx, s.name(r), nil, shapes.Texts(r.Get("TagKeys"))))
		},
	}
}

func (s service) listTags() awsapi.Operation {
	return awsapi.Operation{
		Name: "ListTagsForDeliveryStream", Doc: "Lists the tags of a delivery stream, sorted by key.",
		Input: named("ListTagsForDeliveryStreamInput",
			shapes.Optional("ExclusiveStartTagKey", tagKey, "start after this key"),
			shapes.Optional("Limit", shapes.Integer(1, 50), "page size, 50 by default"),
		),
		Errors: tagErrors, Resource: s.resource,
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			d, err := s.broker.DescribeDelivery(ctx, s.name(r))
			if err != nil {
				return nil, err
			}
			after := r.Text("ExclusiveStartTagKey")
			shown, more := shapes.Page(d.Tags, r.Int("Limit", 50), func(t broker.Tag) bool { return t.Key > after })
			return func(o shape.Out) {
				shapes.WriteList(o, "Tags", shown, func(o shape.Out, t broker.Tag) {
					o.Text("Key", t.Key)
					o.Text("Value", t.Value)
				})
				o.Bool("HasMoreTags", more)
			}, nil
		},
	}
}
