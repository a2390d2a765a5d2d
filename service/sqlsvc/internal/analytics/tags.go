package analytics

import (
	"context"
	"regexp"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/stream"
)

var (
	tagShape = &shape.Shape{Kind: shape.Structure, Name: "Tag", Members: []shape.Member{
		shapes.Required("Key", shapes.Text(1, 128), "the key"), shapes.Optional("Value", shapes.Text(0, 256), "the value"),
	}}
	taggedMember   = shapes.Required("ResourceARN", arnShape, "the application")
	applicationARN = regexp.MustCompile(`^arn:[a-z-]+:kinesisanalytics:([a-z0-9-]+):(\d{12}):application/([\w.-]{1,128})$`)
)

func taggedKey(r *awsapi.Request) (app.Key, error) {
	arn := r.Text("ResourceARN")
	m := applicationARN.FindStringSubmatch(arn)
	if m == nil {
		return app.Key{}, invalid("%.300q is not the ARN of an application.", arn)
	}
	if (stream.Realm{Region: m[1], Account: m[2]}) != r.Caller.Realm {
		return app.Key{}, stream.Errorf(stream.CodeNotFound, "Application %.300s is not in account %s and region %s.", arn, r.Caller.Account, r.Caller.Region)
	}
	return app.Key{Realm: r.Caller.Realm, Name: m[3]}, nil
}

// tagOperation completes an operation that names its application by ARN.
func tagOperation(op awsapi.Operation, handle func(context.Context, *awsapi.Request, app.Key) (shape.Reply, error)) awsapi.Operation {
	op.Errors = append([]string{awsapi.CodeInvalidArgument, awsapi.CodeResourceNotFound}, op.Errors...)
	op.Resource = func(r *awsapi.Request) (string, error) {
		k, err := taggedKey(r)
		return k.ARN(), err
	}
	op.Handle = shapes.On(taggedKey, handle)
	return op
}

func (s api) tag() awsapi.Operation {
	return tagOperation(awsapi.Operation{
		Name: "TagResource", Doc: "Adds or replaces tags. An application has at most 50.",
		Notes:  []string{"With the tag `runnel:rowtime` = `arrival`, ROWTIME is each record's arrival time from the next start on."},
		Input:  structure(taggedMember, shapes.Required("Tags", shapes.List(tagShape, 1, 200), "the tags")),
		Errors: []string{awsapi.CodeResourceInUse, codeTooManyTags},
	}, func(ctx context.Context, r *awsapi.Request, k app.Key) (shape.Reply, error) {
		return nil, s.manager.Tag(ctx, k, shapes.ReadTags(r.Struct), nil)
	})
}

func (s api) untag() awsapi.Operation {
	return tagOperation(awsapi.Operation{
		Name: "UntagResource", Doc: "Removes tags.",
		Input:  structure(taggedMember, shapes.Required("TagKeys", shapes.List(shapes.Text(1, 128), 1, 200), "unknown keys are ignored")),
		Errors: []string{awsapi.CodeResourceInUse},
	}, func(ctx context.Context, r *awsapi.Request, k app.Key) (shape.Reply, error) {
		return nil, s.manager.Tag(ctx, k, nil, shapes.Texts(r.Struct.Get("TagKeys")))
	})
}

func (s api) listTags() awsapi.Operation {
	return tagOperation(awsapi.Operation{
		Name: "ListTagsForResource", Doc: "Lists an application's tags by key.", Input: structure(taggedMember),
	}, func(ctx context.Context, _ *awsapi.Request, k app.Key) (shape.Reply, error) {
		a, err := s.manager.Apps.Get(ctx, k)
		return func(o shape.Out) { shapes.WriteTags(o, a.Tags) }, err
	})
}
