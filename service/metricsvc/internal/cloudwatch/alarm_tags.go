package cloudwatch

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/internal/aws/tags"
	"github.com/runnel-io/runnel/service/metricsvc/internal/alarm"
)

var (
	tagKey  = shapes.Text(1, tags.MaxKeyLength)
	tagList = shapes.List(shapes.Structure("Tag",
		shapes.Required("Key", tagKey, "the tag's key"),
		shapes.Required("Value", shapes.Text(0, tags.MaxValueLength), "the tag's value"),
	), 0, 200)
)

func (a *api) tagOperations() []awsapi.Operation {
	return []awsapi.Operation{
		tagOperation("TagResource", "Adds or replaces tags of an alarm.", a.tag, shapes.Required("Tags", tagList, "an alarm has at most 50")),
		tagOperation("UntagResource", "Removes tags from an alarm.", a.untag, shapes.Required("TagKeys", shapes.List(tagKey, 0, 200), "the keys")),
		tagOperation("ListTagsForResource", "Returns the tags of an alarm.", a.listTags),
	}
}

func tagOperation(name, doc string, handle func(context.Context, *awsapi.Request, string) (shape.Reply, error), more ...shape.Member) awsapi.Operation {
	members := append([]shape.Member{shapes.Required("ResourceARN", shapes.Text(1, 1024), "the alarm")}, more...)
	return awsapi.Operation{
		Name: name, Doc: doc, Input: shapes.Structure(name+"Input", members...),
		Errors: []string{codeValue, awsapi.CodeResourceNotFound}, Handle: shapes.On(taggedAlarm, handle),
		Resource: func(r *awsapi.Request) (string, error) {
			name, err := taggedAlarm(r)
			return alarm.ARN(r.Caller.Realm, name), err
		},
	}
}

func taggedAlarm(r *awsapi.Request) (string, error) {
	realm, name, ok := awsarn.Parse(r.Text("ResourceARN"), "cloudwatch", "alarm:")
	if !ok || realm != r.Caller.Realm {
		return "", errorf(codeValue, "ResourceARN must name an alarm in the caller's account and region.")
	}
	return name, nil
}

func (a *api) tag(ctx context.Context, r *awsapi.Request, name string) (shape.Reply, error) {
	return shapes.Empty(a.alarms.Stored.Tag(ctx, r.Caller.Realm, name, shapes.ReadTags(r.Struct), nil))
}

func (a *api) untag(ctx context.Context, r *awsapi.Request, name string) (shape.Reply, error) {
	return shapes.Empty(a.alarms.Stored.Tag(ctx, r.Caller.Realm, name, nil, shapes.Texts(r.Get("TagKeys"))))
}

func (a *api) listTags(ctx context.Context, r *awsapi.Request, name string) (shape.Reply, error) {
	found, err := a.alarms.Stored.Get(ctx, r.Caller.Realm, name)
	return func(o shape.Out) { shapes.WriteTags(o, found.Tags) }, err
}
