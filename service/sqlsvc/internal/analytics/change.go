package analytics

import (
	"context"
	"fmt"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
)

// change is an operation that creates the next version of an application.
type change struct {
	name, doc string
	notes     []string
	members   []shape.Member
	token     bool // in version 2, ConditionalToken may replace CurrentApplicationVersionId
	edit      func(request shape.Struct, d *app.Definition) error
	reply     func(view, shape.Out) // in version 2; version 1 has no results
}

func (s api) changeOperation(c change) awsapi.Operation {
	hasToken := c.token && s.v2
	version := &shape.Shape{Kind: shape.Long, Bounds: shape.Between(1, 999_999_999)}
	return awsapi.Operation{
		Name: c.name, Doc: c.doc, Notes: c.notes, Resource: namedApplication,
		Input: structure(append([]shape.Member{
			applicationName,
			{Name: "CurrentApplicationVersionId", Shape: version, Required: !hasToken, Doc: "from DescribeApplication"},
			onlyIf(hasToken, shapes.Optional("ConditionalToken", shapes.Text(1, 512), "instead of the version")),
		}, c.members...)...),
		Errors: []string{codeCodeValidation, codeConcurrent, awsapi.CodeInvalidArgument, awsapi.CodeResourceInUse, awsapi.CodeResourceNotFound},
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			version, token := r.Int("CurrentApplicationVersionId", 0), ""
			if hasToken {
				token = r.Text("ConditionalToken")
			}
			if version == 0 && token == "" {
				return nil, invalid("Either CurrentApplicationVersionId or ConditionalToken is required.")
			}
			a, err := s.manager.Update(ctx, &r.Caller, r.Authorize, keyOf(r), version, func(a *app.Application) error {
				if token != "" && token != conditionalToken(a) {
					return &awsapi.Error{Code: codeConcurrent, Message: "The ConditionalToken is not the current one. Describe the application and try again."}
				}
				return c.edit(r.Struct, &a.Definition)
			})
			if err != nil || !s.v2 {
				return nil, err
			}
			return func(o shape.Out) { c.reply(s.view(a), o) }, nil
		},
	}
}

func conditionalToken(a *app.Application) string { return fmt.Sprintf("%s-%d", a.ID, a.Version) }

// versionAnd returns a reply with the application's new version, followed by more.
func versionAnd(more ...func(view, shape.Out)) func(view, shape.Out) {
	return func(v view, o shape.Out) {
		o.Text("ApplicationARN", v.ARN())
		o.Int("ApplicationVersionId", v.Version)
		for _, write := range more {
			write(v, o)
		}
	}
}

func idMember(name string) shape.Member {
	return shapes.Required(name, idShape, "from DescribeApplication")
}

func unknownID(request shape.Struct, member string) error {
	return invalid("The application has no part with %s %s. DescribeApplication returns the IDs.", member, request.Text(member))
}

func onlyOne(part string) error { return invalid("An application can have only one %s.", part) }
