// Package dynamodb holds the operations of the DynamoDB API, version 2012-08-10: their inputs, access
// rules and responses. Package store does the work.
package dynamodb

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/service/tablesvc/internal/attr"
	"github.com/runnel-io/runnel/service/tablesvc/internal/store"
	"github.com/runnel-io/runnel/stream"
)

const (
	codeConditionFailed = "ConditionalCheckFailedException"
	codeInternal        = "InternalServerError"
	codeTableNotFound   = "TableNotFoundException"
	codeTokenMismatch   = "IdempotentParameterMismatchException"
	codeCanceled        = "TransactionCanceledException"
)

// Service returns the DynamoDB API of a store.
func Service(tables *store.Store) awsapi.Service {
	s := service{tables}
	operations := []awsapi.Operation{
		s.createTable(), s.describeTable(), s.updateTable(), s.deleteTable(), s.listTables(),
		s.getItem(), s.putItem(), s.updateItem(), s.deleteItem(), s.query(), s.scan(),
		s.batchGetItem(), s.batchWriteItem(), s.transactGetItems(), s.transactWriteItems(),
		s.enableDestination(), s.updateDestination(), s.disableDestination(), s.describeDestination(),
		s.updateTimeToLive(), s.describeTimeToLive(), s.updateContinuousBackups(), s.describeContinuousBackups(),
		s.tagResource(), s.untagResource(), s.listTagsOfResource(),
	}
	for i := range operations {
		operations[i].Errors = append(operations[i].Errors, awsapi.CodeValidation, codeInternal)
	}
	return awsapi.Service{
		Target: "DynamoDB_20120810", Namespace: "com.amazonaws.dynamodb.v20120810", SigningName: "dynamodb",
		Protocol: awsapi.JSON10, Checksum: true, Operations: operations,
	}
}

type service struct{ tables *store.Store }

// call is a request with its session.
type call struct {
	*awsapi.Request
	session *store.Session
}

// handle returns the handler of an operation. serve runs inside store.Session.Do, so it may be repeated.
func (s service) handle(serve func(context.Context, call) (shape.Reply, error)) func(context.Context, *awsapi.Request) (shape.Reply, error) {
	return func(ctx context.Context, r *awsapi.Request) (reply shape.Reply, err error) {
		for i, m := range r.Shape.Members {
			if m.Missing && r.At(i).Set {
				return nil, awsapi.Validation(fmt.Sprintf("Runnel does not support the parameter %s.", m.Name))
			}
		}
		c := call{r, s.tables.Session(r.Caller.Realm)}
		r.WhenSent(c.session.Close)
		err = c.session.Do(ctx, func() (err error) {
			reply, err = serve(ctx, c)
			return err
		})
		if err != nil {
			return nil, apiError(err)
		}
		return reply, nil
	}
}

func apiError(err error) error {
	if e, ok := errors.AsType[*keyMismatch](err); ok {
		return canceled(e.reasons())
	}
	if e, ok := errors.AsType[*attr.Error](err); ok {
		if e.Malformed {
			return &awsapi.Error{Code: awsapi.CodeSerialization, Message: shape.Clip(e.Message)}
		}
		return awsapi.Validation(shape.Clip(e.Message))
	}
	switch e := awsapi.ErrorOf(err); {
	case stream.CodeOf(err) == stream.CodeInvalidArgument:
		return awsapi.Validation(e.Message)
	case e.Status == http.StatusInternalServerError: // the cause is kept for the log
		return fmt.Errorf("%w: %w", &awsapi.Error{Code: codeInternal, Message: e.Message, Status: e.Status}, err)
	}
	return err
}

// invalidParameter returns a ValidationException with DynamoDB's usual prefix.
func invalidParameter(format string, args ...any) error {
	return attr.Invalidf("%s%s", attr.InvalidParameter, fmt.Sprintf(format, args...))
}

// violation returns the ValidationException for a constraint that a shape cannot express.
func violation(value, path, constraint string) error {
	return awsapi.Validation(shape.Detected(1, shape.Violation(value, path, constraint)))
}

// memberViolation is like violation for the few constraints that DynamoDB reports without the value.
func memberViolation(path, constraint string) error {
	return awsapi.Validation(shape.Detected(1, "Value at '"+path+"' failed to satisfy constraint: "+constraint))
}
