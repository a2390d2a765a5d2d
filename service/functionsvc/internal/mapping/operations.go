package mapping

import (
	"context"
	"net/http"
	"sync"
	"time"

	"github.com/google/uuid"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/service/functionsvc/internal/store"
)

const (
	route       = "/2015-03-31/event-source-mappings"
	maxPageSize = 100
	// progressTimeout bounds the wait for LastProcessingResult, which a response omits rather than fail.
	progressTimeout = 3 * time.Second
)

// Operations returns Lambda's five operations on mappings. The caller must translate their
// *stream.Error values to Lambda's codes.
func (r *Registry) Operations() []awsapi.Operation {
	const invalidValue, conflict, notFound = "InvalidParameterValueException", "ResourceConflictException", awsapi.CodeResourceNotFound
	resource := func(in *awsapi.Request) (string, error) { return requestedARN(in), nil }
	return []awsapi.Operation{{
		Name: "CreateEventSourceMapping", Doc: "Starts invoking a function with the records of a stream.",
		Notes: []string{"If the function's role does not exist, the mapping runs with the caller's rights.", "The mapping is Enabled or Disabled at once."},
		Route: "POST " + route, Status: http.StatusAccepted, Input: createInput,
		Errors: []string{invalidValue, conflict}, Resource: awsapi.WholeAccount, Handle: r.serveCreate,
	}, {
		Name: "GetEventSourceMapping", Doc: "Returns a mapping and its last result.",
		Route: "GET " + route + "/{UUID}", BindURI: true, Input: shapes.Structure("GetEventSourceMappingRequest", idMember),
		Errors: []string{notFound}, Resource: resource, Handle: r.serveGet,
	}, {
		Name: "ListEventSourceMappings", Doc: "Lists mappings, optionally filtered by function or stream.",
		Route: "GET " + route, BindURI: true, Input: listInput,
		Errors: []string{invalidValue}, Resource: awsapi.WholeAccount, Handle: r.serveList,
	}, {
		Name: "UpdateEventSourceMapping", Doc: "Changes, disables or enables a mapping, which keeps its checkpoints.",
		Notes: []string{"A mapping without a role then runs with the caller's rights, unless the call only disables it."},
		Route: "PUT " + route + "/{UUID}", Status: http.StatusAccepted, BindURI: true, Input: updateInput,
		Errors: []string{invalidValue, conflict, notFound}, Resource: resource, Handle: r.serveUpdate,
	}, {
		Name: "DeleteEventSourceMapping", Doc: "Deletes a mapping and its checkpoints.",
		Route: "DELETE " + route + "/{UUID}", Status: http.StatusAccepted, BindURI: true, Input: shapes.Structure("DeleteEventSourceMappingRequest", idMember),
		Errors: []string{notFound}, Resource: resource, Handle: r.serveDelete,
	}}
}

func requestedARN(in *awsapi.Request) string { return ARN(in.Caller.Realm, in.Text("UUID")) }

func (r *Registry) serveCreate(ctx context.Context, in *awsapi.Request) (shape.Reply, error) {
	spec := Spec{
		Settings: Defaults(store.Ref{}), StreamARN: in.Text("EventSourceArn"), Tags: shapes.TextMap(in.Get("Tags")),
		Start: in.Text("StartingPosition"), StartMs: in.Int("StartingPositionTimestamp", 0),
	}
	if err := readSettings(in, &spec.Settings); err != nil {
		return nil, err
	}
	if in.Has("StartingPositionTimestamp") != (spec.Start == AtTimestamp) {
		return nil, invalid("StartingPositionTimestamp is required with AT_TIMESTAMP, and not allowed otherwise.")
	}
	if len(spec.Tags) > 0 {
		if err := in.Authorize("lambda:TagResource", ARN(in.Caller.Realm, "*")); err != nil {
			return nil, err
		}
	}
	m, err := r.Create(ctx, &in.Caller, spec)
	return configuration(m, Progress{LastResult: ResultNone}), err
}

func (r *Registry) serveGet(ctx context.Context, in *awsapi.Request) (shape.Reply, error) {
	m, err := r.Get(ctx, requestedARN(in))
	if err != nil {
		return nil, err
	}
	return r.describe(ctx, m)[0], nil
}

func (r *Registry) serveUpdate(ctx context.Context, in *awsapi.Request) (shape.Reply, error) {
	m, err := r.Update(ctx, &in.Caller, in.Text("UUID"), func(s *Settings) error { return readSettings(in, s) })
	if err != nil {
		return nil, err
	}
	return r.describe(ctx, m)[0], nil
}

func (r *Registry) serveDelete(ctx context.Context, in *awsapi.Request) (shape.Reply, error) {
	m, err := r.Delete(ctx, requestedARN(in))
	return configuration(m, Progress{}), err
}

func (r *Registry) serveList(ctx context.Context, in *awsapi.Request) (_ shape.Reply, err error) {
	function, source, marker := store.Ref{Realm: in.Caller.Realm}, in.Text("EventSourceArn"), in.Text("Marker")
	if in.Has("FunctionName") {
		if function, err = store.ParseRef(in.Caller.Realm, in.Text("FunctionName")); err != nil {
			return nil, err
		}
	}
	if marker != "" && uuid.Validate(marker) != nil {
		return nil, invalid("Marker must be the NextMarker of an earlier response.")
	}
	all, err := r.List(ctx, function)
	page, more := shapes.Page(all, min(maxPageSize, in.Int("MaxItems", maxPageSize)), func(m *Mapping) bool {
		return m.Function.Realm == in.Caller.Realm && m.UUID > marker && (source == "" || m.StreamARN == source)
	})
	replies := r.describe(ctx, page...)
	return func(o shape.Out) {
		shapes.WriteList(o, "EventSourceMappings", replies, func(o shape.Out, reply shape.Reply) { reply(o) })
		if more {
			o.Text("NextMarker", page[len(page)-1].UUID)
		}
	}, err
}

func (r *Registry) describe(ctx context.Context, mappings ...*Mapping) []shape.Reply {
	ctx, cancel := context.WithTimeout(ctx, progressTimeout)
	defer cancel()
	replies := make([]shape.Reply, len(mappings))
	var calls sync.WaitGroup
	for i, m := range mappings {
		calls.Go(supervise.Func(ctx, func() {
			p, _ := r.Progress(ctx, m) // see progressTimeout
			replies[i] = configuration(m, p)
		}))
	}
	calls.Wait()
	return replies
}
