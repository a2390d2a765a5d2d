// Package athena serves the Athena API. AWS has moved it from JSON 1.1 to REST-JSON with the same
// members, and SDKs of both kinds are in use, so each operation is defined once and served in both.
package athena

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/catalog"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
	"github.com/runnel-io/runnel/service/querysvc/internal/execution"
	"github.com/runnel-io/runnel/service/querysvc/internal/executor"
	"github.com/runnel-io/runnel/service/querysvc/internal/workgroup"
	"github.com/runnel-io/runnel/stream"
)

const (
	codeInvalidRequest  = "InvalidRequestException"
	codeMetadata        = "MetadataException"
	codeTooManyRequests = "TooManyRequestsException"

	catalogName = "AwsDataCatalog"

	maxListItems = 50
	// lookupTimeout bounds the read that finds the workgroup to authorize for an ID.
	lookupTimeout = 10 * time.Second
)

type api struct {
	queries *execution.Manager
	groups  *workgroup.Store
	catalog *catalog.Catalog
	now     func() time.Time

	pageReaders, streamReaders chan struct{} // hold a token for each result that is being sent
}

// Services returns the API in its two protocols.
func Services(queries *execution.Manager, groups *workgroup.Store, c *catalog.Catalog, now func() time.Time) (rest, json awsapi.Service) {
	a := &api{queries, groups, c, now, make(chan struct{}, maxReaders), make(chan struct{}, maxReaders)}
	rest = awsapi.Service{Protocol: awsapi.RESTJSON, SigningName: "athena", Namespace: "com.amazonaws.athena"}
	json = awsapi.Service{Target: "AmazonAthena", SigningName: rest.SigningName, Namespace: rest.Namespace}
	for _, op := range slices.Concat(a.queryOperations(), a.resultOperations(), a.workGroupOperations(), a.tagOperations(),
		a.namedQueryOperations(), a.statementOperations(), a.metadataOperations()) {
		complete(&op)
		rest.Operations = append(rest.Operations, op)
		if op.Handle != nil {
			op.Route = ""
			json.Operations = append(json.Operations, op)
		}
	}
	return rest, json
}

// complete adds what all operations share.
func complete(op *awsapi.Operation) {
	op.BindURI, op.Input.Name = true, op.Name+"Input"
	op.Errors = append([]string{codeInvalidRequest}, op.Errors...)
	notFound := codeInvalidRequest
	for _, code := range op.Errors {
		if code == codeMetadata || code == awsapi.CodeResourceNotFound {
			notFound = code
		}
	}
	if handle := op.Handle; handle != nil {
		op.Handle = func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			if err := rejectUnsupported(r.Struct); err != nil {
				return nil, err
			}
			reply, err := handle(ctx, r)
			return reply, translate(err, notFound)
		}
	}
}

// rejectUnsupported accepts an unsupported boolean that is false.
func rejectUnsupported(in shape.Struct) error {
	path := shapes.FindUnsupported(in, func(k shape.Kind, v shape.Value) bool { return k == shape.Boolean && v.Num == 0 })
	if path == nil {
		return nil
	}
	path = slices.Insert(path, 0, in.Shape.Name)
	return invalid("Runnel does not support %s.%s.", path[len(path)-2], path[len(path)-1])
}

func invalid(format string, args ...any) error {
	e := &awsapi.Error{Code: codeInvalidRequest, Message: fmt.Sprintf(format, args...)}
	return e.With(func(o shape.Out) { o.Text("AthenaErrorCode", "INVALID_INPUT") })
}

// translate returns err as one of Athena's errors. notFound is the operation's code for a missing resource.
func translate(err error, notFound string) error {
	switch e, ok := errors.AsType[*stream.Error](err); {
	case !ok:
	case e.Code == stream.CodeNotFound && notFound == codeMetadata: // PyAthena reads Glue's code from this suffix
		return &awsapi.Error{Code: notFound, Message: e.Message + " (Service: AmazonDataCatalog; Status Code: 400; Error Code: EntityNotFoundException; Proxy: null)"}
	case e.Code == stream.CodeNotFound && notFound != codeInvalidRequest:
		return &awsapi.Error{Code: notFound, Message: e.Message}
	case e.Code == stream.CodeNotFound, e.Code == stream.CodeInUse, e.Code == stream.CodeInvalidArgument, e.Code == stream.CodeValidation:
		return invalid("%s", e.Message)
	case e.Code == stream.CodeLimitExceeded:
		full := &awsapi.Error{Code: codeTooManyRequests, Message: e.Message}
		return full.With(func(o shape.Out) { o.Text("Reason", "CONCURRENT_QUERY_LIMIT_EXCEEDED") })
	}
	return err
}

// callerOf returns the caller of a request in a form that outlives the request.
func callerOf(r *awsapi.Request) executor.Caller {
	owner := *r
	owner.Struct, owner.HTTP, owner.Caller = shape.Struct{}, nil, r.Caller.AsOwner()
	return executor.Caller{Realm: r.Caller.Realm, Authorize: func(action, arn string) error {
		err := owner.Authorize(action, arn)
		if e, ok := errors.AsType[*awsapi.Error](err); ok { // the key has expired or was disabled
			return stream.Errorf(stream.CodeAccessDenied, "%s", e.Message)
		}
		return err
	}}
}

func groupOf(r *awsapi.Request) string { return cmp.Or(r.Text("WorkGroup"), workgroup.Primary) }

func groupARN(r *awsapi.Request) (string, error) {
	return workgroup.ARN(r.Caller.Realm, groupOf(r)), nil
}

// groupFinder returns the workgroup of the resource with an ID.
type groupFinder func(ctx context.Context, realm stream.Realm, id string) (string, error)

// ownerARN is the access rule of an operation that names its resource only by the ID in a member.
func ownerARN(member string, find groupFinder) func(*awsapi.Request) (string, error) {
	return func(r *awsapi.Request) (string, error) {
		ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
		defer cancel()
		group, err := find(ctx, r.Caller.Realm, r.Text(member))
		return workgroup.ARN(r.Caller.Realm, group), translate(err, codeInvalidRequest)
	}
}

// batch describes the members of a BatchGet operation.
type batch struct{ ids, found, id string }

// get looks up each ID of a request. IDs that do not exist or are denied are reported as unprocessed.
func (b batch) get(r *awsapi.Request, lookUp func(id string) (shape.Reply, error)) (shape.Reply, error) {
	var found, unprocessed []shape.Reply
	for _, id := range shapes.Texts(r.Get(b.ids)) {
		reply, err := lookUp(id)
		if err == nil {
			found = append(found, reply)
			continue
		}
		if code := stream.CodeOf(err); code != stream.CodeNotFound && code != stream.CodeAccessDenied {
			return nil, err
		}
		e := awsapi.ErrorOf(translate(err, codeInvalidRequest))
		unprocessed = append(unprocessed, func(o shape.Out) {
			o.Text(b.id, id)
			o.Text("ErrorCode", e.Code)
			o.Text("ErrorMessage", e.Message)
		})
	}
	return func(o shape.Out) {
		write := func(o shape.Out, reply shape.Reply) { reply(o) }
		shapes.WriteList(o, b.found, found, write)
		shapes.WriteList(o, "Unprocessed"+b.ids, unprocessed, write)
	}, nil
}

var errNextToken = invalid("The NextToken is not valid.")

func pageOf(r *awsapi.Request, defaultLimit int) (kvdoc.Page, error) {
	after, err := base64.RawURLEncoding.DecodeString(r.Text("NextToken"))
	if err != nil {
		return kvdoc.Page{}, errNextToken
	}
	return kvdoc.Page{After: string(after), Limit: cmp.Or(int(r.Int("MaxResults", 0)), defaultLimit)}, nil
}

// paged returns the handler of a listing. list returns a page and the position of the next one, or "".
func paged(list func(context.Context, *awsapi.Request, kvdoc.Page) (shape.Reply, string, error)) func(context.Context, *awsapi.Request) (shape.Reply, error) {
	return func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
		page, err := pageOf(r, maxListItems)
		if err != nil {
			return nil, err
		}
		reply, next, err := list(ctx, r, page)
		return func(o shape.Out) {
			reply(o)
			writeNextToken(o, next)
		}, err
	}
}

func writeNextToken(o shape.Out, next string) {
	shapes.WriteText(o, "NextToken", base64.RawURLEncoding.EncodeToString([]byte(next)))
}

func empty(shape.Out) {}

func writeTimeIfSet(o shape.Out, name string, ms int64) {
	if ms != 0 {
		o.Time(name, ms)
	}
}
