package dynamodb

import (
	"context"
	"regexp"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/internal/aws/tags"
	"github.com/runnel-io/runnel/service/tablesvc/internal/store"
)

var (
	tagText        = regexp.MustCompile(`^[\pL\pM\pN\pZ\s_.:/=+@-]*$`)
	tagKey         = shapes.Text(1, 128)
	tagList        = &shape.Shape{Kind: shape.List, Element: shapes.Structure("Tag", shapes.Required("Key", tagKey, ""), shapes.Required("Value", shapes.Text(0, 256), ""))}
	resourceMember = shapes.Required("ResourceArn", shapes.Text(1, 1283), "the table's ARN")
)

var tagRules = tags.Rules{
	Check: func(key, value string) error {
		switch {
		case !tagText.MatchString(key + value):
			return invalidParameter("The key and value of tag %q may contain only letters, digits, spaces and _.:/=+-@", key)
		case tags.IsSystem(key):
			return invalidParameter("Tag keys that begin with aws: are reserved")
		}
		return nil
	},
	TooMany: func(int) error { return invalidParameter("A table can have at most %d tags", tags.MaxCount) },
}

func (c call) addTags(t *store.Table) (err error) {
	t.Tags, err = tagRules.Apply(t.Tags, shapes.ReadTags(c.Struct), nil)
	return err
}

func (s service) tagResource() awsapi.Operation {
	return awsapi.Operation{
		Name: "TagResource", Doc: "Adds or replaces tags of a table, which can have 50.",
		Input:  shapes.Structure("TagResourceInput", resourceMember, shapes.Required("Tags", tagList, "")),
		Errors: []string{awsapi.CodeResourceNotFound}, Resource: tableResource,
		Handle: s.handle(func(ctx context.Context, c call) (shape.Reply, error) {
			if c.Len("Tags") == 0 {
				return nil, invalidParameter("Tags must not be empty")
			}
			_, err := c.alter(ctx, c.addTags)
			return nil, err
		}),
	}
}

func (s service) untagResource() awsapi.Operation {
	return awsapi.Operation{
		Name: "UntagResource", Doc: "Removes tags from a table.",
		Input:  shapes.Structure("UntagResourceInput", resourceMember, shapes.Required("TagKeys", &shape.Shape{Kind: shape.List, Element: tagKey}, "")),
		Errors: []string{awsapi.CodeResourceNotFound}, Resource: tableResource,
		Handle: s.handle(func(ctx context.Context, c call) (shape.Reply, error) {
			_, err := c.alter(ctx, func(t *store.Table) error {
				for _, key := range shapes.Texts(c.Get("TagKeys")) {
					delete(t.Tags, key)
				}
				return nil
			})
			return nil, err
		}),
	}
}

func (s service) listTagsOfResource() awsapi.Operation {
	return awsapi.Operation{
		Name: "ListTagsOfResource", Doc: "Returns all tags of a table in one page.",
		Input:  shapes.Structure("ListTagsOfResourceInput", resourceMember, shapes.Unsupported("NextToken", anyText)),
		Errors: []string{awsapi.CodeResourceNotFound}, Resource: tableResource,
		Handle: s.handle(func(ctx context.Context, c call) (shape.Reply, error) {
			t, err := c.describe(ctx)
			return func(o shape.Out) { shapes.WriteTags(o, t.Tags) }, err
		}),
	}
}
