package lambda

import (
	"cmp"
	"context"
	"net/http"
	"regexp"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/functionsvc/internal/store"
	"github.com/runnel-io/runnel/stream"
)

func (a *API) tags() []awsapi.Operation {
	operation := func(name, method string, status int, doc string, input members, handle handler) awsapi.Operation {
		return awsapi.Operation{
			Name: name, Route: method + " /2017-03-31/tags/{Resource}", Status: status, Doc: doc, Handle: handle, Errors: []string{codeInvalid, codeNotFound},
			Input: structure(name+"Request", members{{Name: "Resource", Shape: shapes.Text(1, 256), Required: true, Doc: "the ARN of a function or an event source mapping"}}, input),
			Resource: func(r *awsapi.Request) (string, error) {
				arn, _, err := taggedResource(r)
				return arn, err
			},
		}
	}
	return []awsapi.Operation{
		operation("TagResource", "POST", http.StatusNoContent, "Adds or replaces tags. A resource has at most 50.", members{{Name: "Tags", Shape: tagMap, Required: true}},
			func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
				return nil, a.changeTags(ctx, r, shapes.TextMap(r.Get("Tags")), nil)
			}),
		operation("UntagResource", "DELETE", http.StatusNoContent, "Removes tags.", members{{Name: "tagKeys", Shape: texts, Required: true}},
			func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
				return nil, a.changeTags(ctx, r, nil, shapes.Texts(r.Get("tagKeys")))
			}),
		operation("ListTags", "GET", http.StatusOK, "Returns a resource's tags.", nil, a.listTags),
	}
}

var mappingARN = regexp.MustCompile(`^arn:aws:lambda:([^:]+):([^:]+):event-source-mapping:[0-9a-f-]{36}$`)

// taggedResource returns the canonical ARN of the request's resource. function is nil for a mapping.
func taggedResource(r *awsapi.Request) (arn string, function *store.Ref, err error) {
	arn = r.Text("Resource")
	if m := mappingARN.FindStringSubmatch(arn); m != nil {
		return arn, nil, store.CheckRealm(r.Caller.Realm, stream.Realm{Region: m[1], Account: m[2]})
	}
	ref, err := store.ParseOwnRef(r.Caller.Realm, arn)
	return ref.ARN(), &ref, cmp.Or(err, ref.CheckUnqualified())
}

func (a *API) changeTags(ctx context.Context, r *awsapi.Request, set map[string]string, remove []string) error {
	switch arn, function, err := taggedResource(r); {
	case err != nil:
		return err
	case function == nil:
		return a.Mappings.Tag(ctx, arn, set, remove)
	default:
		return a.Store.Tag(ctx, *function, set, remove)
	}
}

func (a *API) listTags(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
	switch arn, function, err := taggedResource(r); {
	case err != nil:
		return nil, err
	case function == nil:
		m, err := a.Mappings.Get(ctx, arn)
		return func(o shape.Out) { shapes.WriteMap(o, "Tags", m.Tags) }, err
	default:
		f, err := a.Store.Get(ctx, *function)
		return func(o shape.Out) { shapes.WriteMap(o, "Tags", f.Tags) }, err
	}
}
