package athena

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/service/querysvc/internal/workgroup"
)

var (
	resourceARN = required("ResourceARN", text(1, 1011), "the ARN of a workgroup")
	tagList     = list(structure("Tag", "", required("Key", identifier, "the tag's name"), optional("Value", text(0, 256), "its value")).Shape, 0, 50)
)

// taggedGroup returns the name of the workgroup in a request's ResourceARN.
func taggedGroup(r *awsapi.Request) (string, error) {
	prefix := workgroup.ARN(r.Caller.Realm, "")
	name, ok := strings.CutPrefix(r.Text(resourceARN.Name), prefix)
	if !ok {
		return "", invalid("ResourceARN must name a workgroup of the caller's account and region: %sNAME.", prefix)
	}
	return name, nil
}

func taggedARN(r *awsapi.Request) (string, error) {
	name, err := taggedGroup(r)
	return workgroup.ARN(r.Caller.Realm, name), err
}

func (a *api) tagOperations() []awsapi.Operation {
	notFound := []string{awsapi.CodeResourceNotFound}
	return []awsapi.Operation{{
		Name: "TagResource", Route: "POST /tags/{ResourceARN}", Doc: "Adds or replaces tags of a workgroup.",
		Input: input(resourceARN, required("Tags", tagList, "the tags")), Errors: notFound, Resource: taggedARN, Handle: a.changeTags(addTags),
	}, {
		Name: "UntagResource", Route: "DELETE /tags/{ResourceARN}", Doc: "Removes tags from a workgroup.",
		Input: input(resourceARN, required("TagKeys", list(identifier, 0, 50), "the tags' names")), Errors: notFound, Resource: taggedARN, Handle: a.changeTags(removeTags),
	}, {
		Name: "ListTagsForResource", Route: "GET /tags/{ResourceARN}", Doc: "Returns all tags of a workgroup in one page.",
		Input: input(resourceARN), Errors: notFound, Resource: taggedARN, Handle: a.listTags,
	}}
}

func addTags(r *awsapi.Request, g *workgroup.WorkGroup) error {
	set := map[string]string{}
	for _, tag := range r.List("Tags") {
		set[tag.Text("Key")] = tag.Text("Value")
	}
	return g.Tag(set, nil)
}

func removeTags(r *awsapi.Request, g *workgroup.WorkGroup) error {
	return g.Tag(nil, texts(r.Get("TagKeys")))
}

func (a *api) changeTags(change func(*awsapi.Request, *workgroup.WorkGroup) error) func(context.Context, *awsapi.Request) (shape.Reply, error) {
	return func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
		name, err := taggedGroup(r)
		if err != nil {
			return nil, err
		}
		_, err = a.groups.Update(ctx, r.Caller.Realm, name, func(g *workgroup.WorkGroup) error { return change(r, g) })
		return empty, err
	}
}

func (a *api) listTags(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
	name, err := taggedGroup(r)
	if err != nil {
		return nil, err
	}
	g, err := a.groups.Get(ctx, r.Caller.Realm, name)
	return func(o shape.Out) {
		writeList(o, "Tags", slices.Sorted(maps.Keys(g.Tags)), func(o shape.Out, key string) {
			o.Text("Key", key)
			o.Text("Value", g.Tags[key])
		})
	}, err
}
