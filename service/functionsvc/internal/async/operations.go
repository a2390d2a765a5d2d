package async

import (
	"context"
	"net/http"
	"slices"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/functionsvc/internal/store"
	"github.com/runnel-io/runnel/service/internal/resource"
	"github.com/runnel-io/runnel/stream"
)

const (
	route       = "/2019-09-25/functions/{FunctionName}/event-invoke-config"
	maxPageSize = 50
)

// handler serves an operation on a function that exists.
type handler func(context.Context, *awsapi.Request, store.Ref, *store.Function) (shape.Reply, error)

// Operations returns the operations on an EventInvokeConfig, for lambda.API.More. functionOf returns the
// function that a request names.
func (s *Events) Operations(functionOf func(*awsapi.Request) (store.Ref, error)) []awsapi.Operation {
	operation := func(name, route, doc string, handle handler, members ...shape.Member) awsapi.Operation {
		return awsapi.Operation{
			Name: name, Route: route, Doc: doc, Input: shapes.Structure(name+"Request", members...),
			Errors: []string{"InvalidParameterValueException", awsapi.CodeResourceNotFound},
			Handle: shapes.On(functionOf, func(ctx context.Context, r *awsapi.Request, ref store.Ref) (shape.Reply, error) {
				f, err := s.current(ctx, ref)
				if code := stream.CodeOf(err); code == stream.CodeInUse || code == stream.CodeInvalidArgument {
					f, err = s.invoker.Resolve(ctx, ref) // a function that cannot run has settings too
				}
				if err != nil {
					return nil, err
				}
				return handle(ctx, r, ref, f)
			}),
		}
	}
	destination := func(name, doc string) shape.Member {
		return shapes.Optional(name, shapes.Structure(name, shapes.Optional("Destination", shapes.Text(0, 350), doc)), "")
	}
	function, qualifier := shapes.Required("FunctionName", shapes.Text(1, 256), ""), shapes.Optional("Qualifier", shapes.Text(1, 128), "")
	settings := []shape.Member{
		function, qualifier,
		shapes.Optional("MaximumRetryAttempts", shapes.Integer(0, mostRetries), "2 by default"),
		shapes.Optional("MaximumEventAgeInSeconds", shapes.Integer(60, mostAgeSeconds), "6 hours by default"),
		shapes.Optional("DestinationConfig", shapes.Structure("DestinationConfig",
			destination("OnSuccess", "the ARN of a function, an SQS queue or an SNS topic"),
			destination("OnFailure", "the ARN of a function, an SQS queue, an SNS topic or a bucket")), ""),
	}
	remove := operation("DeleteFunctionEventInvokeConfig", "DELETE "+route, "Restores the defaults for asynchronous invocation.", s.serveDelete, function, qualifier)
	remove.Status = http.StatusNoContent
	return []awsapi.Operation{
		operation("PutFunctionEventInvokeConfig", "PUT "+route, "Replaces the settings for asynchronous invocation.", s.serveChange(true), settings...),
		operation("UpdateFunctionEventInvokeConfig", "POST "+route, "Changes some settings for asynchronous invocation.", s.serveChange(false), settings...),
		operation("GetFunctionEventInvokeConfig", "GET "+route, "Returns the settings for asynchronous invocation.", s.serveGet, function, qualifier),
		operation("ListFunctionEventInvokeConfigs", "GET "+route+"/list", "Lists the settings for asynchronous invocation of a function and its versions and aliases.", s.serveList,
			function, shapes.Optional("Marker", shapes.Text(0, 1024), ""), shapes.Optional("MaxItems", shapes.Integer(1, maxPageSize), "")),
		remove,
	}
}

func (s *Events) serveChange(replace bool) handler {
	return func(ctx context.Context, r *awsapi.Request, ref store.Ref, f *store.Function) (shape.Reply, error) {
		c, err := s.configure(ctx, &r.Caller, ref, f, replace, func(c *config) {
			if r.Has("MaximumRetryAttempts") {
				c.MaxRetries = new(int(r.Int("MaximumRetryAttempts", 0)))
			}
			c.MaxAgeSeconds = r.Int("MaximumEventAgeInSeconds", c.MaxAgeSeconds)
			destinations := r.Inner("DestinationConfig")
			for name, field := range map[string]*string{"OnSuccess": &c.OnSuccess, "OnFailure": &c.OnFailure} {
				if destinations.Has(name) {
					*field = destinations.Inner(name).Text("Destination")
				}
			}
		})
		return c.write, err
	}
}

func (s *Events) serveGet(ctx context.Context, _ *awsapi.Request, ref store.Ref, f *store.Function) (shape.Reply, error) {
	c, err := s.configOf(ctx, ref, f)
	return c.write, err
}

func (s *Events) serveDelete(ctx context.Context, _ *awsapi.Request, ref store.Ref, _ *store.Function) (shape.Reply, error) {
	return nil, s.configs.Delete(ctx, ref.Realm, configName(ref))
}

func (s *Events) serveList(ctx context.Context, r *awsapi.Request, ref store.Ref, f *store.Function) (shape.Reply, error) {
	if ref.Qualifier != "" { // the caller has been authorized for one alias only
		return nil, invalid("FunctionName must not include an alias or a version.")
	}
	page, next, err := s.configs.List(ctx, ref.Realm, resource.Page{After: r.Text("Marker"), Limit: int(r.Int("MaxItems", maxPageSize))}, ref.Name)
	page = slices.DeleteFunc(page, func(c *config) bool { return c.FunctionID != f.ID })
	return func(o shape.Out) {
		shapes.WriteList(o, "FunctionEventInvokeConfigs", page, func(o shape.Out, c *config) { c.write(o) })
		shapes.WriteText(o, "NextMarker", next)
	}, err
}

// write omits the limits that were never set, as Lambda does. Terraform would plan to remove a default.
func (c *config) write(o shape.Out) {
	o.Text("FunctionArn", qualifiedARN(c.Function))
	o.Time("LastModified", c.ModifiedMs)
	if c.MaxRetries != nil {
		o.Int("MaximumRetryAttempts", int64(*c.MaxRetries))
	}
	if c.MaxAgeSeconds != 0 {
		o.Int("MaximumEventAgeInSeconds", c.MaxAgeSeconds)
	}
	o.Struct("DestinationConfig", func(o shape.Out) {
		o.Struct("OnSuccess", func(o shape.Out) { shapes.WriteText(o, "Destination", c.OnSuccess) })
		o.Struct("OnFailure", func(o shape.Out) { shapes.WriteText(o, "Destination", c.OnFailure) })
	})
}
