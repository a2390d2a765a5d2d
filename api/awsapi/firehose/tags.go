package firehose

import (
	"context"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/broker"
)

var (
	tagKey = &shape.Shape{
		Kind: shape.String, Name: "TagKey", Bounds: shape.Between(1, 128),
		Pattern: &shape.Pattern{Text: `^(?!aws:)[\p{L}\p{Z}\p{N}_.:\/=+\-@%]*$`, Match: isTagKey, Good: "team", Bad: "aws:x"},
	}
	tagValue = &shape.Shape{
		Kind: shape.String, Name: "TagValue", Bounds: shape.Between(0, 256), Pattern: shape.Regexp(`[\p{L}\p{Z}\p{N}_.:\/=+\-@%]*`, "data", "a;b"),
	}
	tagList = &shape.Shape{
		Kind: shape.List, Name: "TagDeliveryStreamInputTagList", Bounds: shape.Between(1, 50),
		Element: input("Tag", required("Key", tagKey, "the tag's value"), optional("Value", tagValue, "the tag's key")),
	}
	tagKeys = &shape.Shape{Kind: shape.List, Name: "TagKeyList", Bounds: shape.Between(1, 50), Element: tagKey}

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
		Input:  named("TagDeliveryStreamInput", required("Tags", tagList, "the tags")),
		Errors: tagErrors, Resource: s.resource,
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			tags, err := tagsOf(r)
			if err != nil {
				return nil, err
			}
			return nothing(s.broker.TagDelivery(ctx, s.name(r), tags, nil))
		},
	}
}

func (s service) untag() awsapi.Operation {
	return awsapi.Operation{
		Name: "UntagDeliveryStream", Doc: "Removes tags from a delivery stream.",
		Input:  named("UntagDeliveryStreamInput", required("TagKeys", tagKeys, "the tag keys")),
		Errors: tagErrors, Resource: s.resource,
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			var keys []string
			for _, k := range r.Get("TagKeys").Items {
				keys = append(keys, string(k.Bytes))
			}
			return nothing(s.broker.TagDelivery(ctx, s.name(r), nil, keys))
		},
	}
}

func (s service) listTags() awsapi.Operation {
	return awsapi.Operation{
		Name: "ListTagsForDeliveryStream", Doc: "Lists the tags of a delivery stream, sorted by key.",
		Input: named("ListTagsForDeliveryStreamInput",
			optional("ExclusiveStartTagKey", tagKey, "start after this name"),
			optional("Limit", integer("ListTagsForDeliveryStreamInputLimit", 1, 50), "page size, 50 by default"),
		),
		Errors: tagErrors, Resource: s.resource,
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			d, err := s.broker.DescribeDelivery(ctx, s.name(r))
			if err != nil {
				return nil, err
			}
			after := r.Text("ExclusiveStartTagKey")
			left := slices.DeleteFunc(slices.Clone(d.Tags), func(t broker.Tag) bool { return t.Key <= after })
			shown := left[:min(len(left), int(r.Int("Limit", 50)))]
			return func(o shape.Out) {
				o.List("Tags", func(o shape.Out) {
					for _, t := range shown {
						o.Item(func(o shape.Out) {
							o.Text("Key", t.Key)
							o.Text("Value", t.Value)
						})
					}
				})
				o.Bool("HasMoreTags", len(shown) < len(left))
			}, nil
		},
	}
}
