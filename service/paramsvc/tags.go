package paramsvc

import (
	"context"
	"maps"
	"slices"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/internal/aws/tags"
)

var tagRules = tags.Rules{TooMany: func(n int) error {
	return errorf("TooManyTagsError", "The parameter would have %d tags; the limit is %d.", n, tags.MaxCount)
}}

func taggedName(r *awsapi.Request) (reference, error) {
	if r.Text("ResourceType") != "Parameter" {
		return reference{}, errorf("InvalidResourceType", "Runnel serves only the ResourceType Parameter.")
	}
	return withoutSelector(parseReference(r.Caller.Realm, r.Text("ResourceId")))
}

// tagError gives a missing parameter the code that the tag operations have for it.
func tagError(ref reference, err error) error {
	if hasCode(err, codeNotFound) {
		return errorf("InvalidResourceId", "Parameter %.256s does not exist.", ref.text)
	}
	return err
}

func (s *Service) tag(ctx context.Context, r *awsapi.Request, ref reference) (shape.Reply, error) {
	return shapes.Empty(tagError(ref, s.parameters.Tag(ctx, r.Caller.Realm, ref.key, shapes.ReadTags(r.Struct), nil)))
}

func (s *Service) untag(ctx context.Context, r *awsapi.Request, ref reference) (shape.Reply, error) {
	return shapes.Empty(tagError(ref, s.parameters.Tag(ctx, r.Caller.Realm, ref.key, nil, shapes.Texts(r.Get("TagKeys")))))
}

func (s *Service) listTags(ctx context.Context, r *awsapi.Request, ref reference) (shape.Reply, error) {
	p, err := s.parameters.Get(ctx, r.Caller.Realm, ref.key)
	return func(o shape.Out) {
		shapes.WriteList(o, "TagList", slices.Sorted(maps.Keys(p.Tags)), func(o shape.Out, key string) {
			o.Text("Key", key)
			o.Text("Value", p.Tags[key])
		})
	}, tagError(ref, err)
}
