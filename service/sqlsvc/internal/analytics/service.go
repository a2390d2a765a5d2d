// Package analytics is the Kinesis Data Analytics API: version 1, and the SQL part of version 2.
// Both versions serve the same applications.
package analytics

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/internal/lib/sorting"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/control"
	"github.com/runnel-io/runnel/stream"
)

const (
	codeCodeValidation       = "CodeValidationException"
	codeConcurrent           = "ConcurrentModificationException"
	codeInvalidConfiguration = "InvalidApplicationConfigurationException"
	codeNoSchema             = "UnableToDetectSchemaException"
	codeTooManyTags          = "TooManyTagsException"
	codeUnavailable          = "ServiceUnavailableException"
	codeUnsupported          = "UnsupportedOperationException"

	sqlRuntime = "SQL-1_0"
)

type handler = func(context.Context, *awsapi.Request) (shape.Reply, error)

// api is one version of the API.
type api struct {
	manager *control.Manager
	v2      bool
}

// V1 returns version 1 of the API.
func V1(m *control.Manager) awsapi.Service {
	s := api{manager: m}
	return s.service("20150814", s.operations())
}

// V2 returns version 2 of the API.
func V2(m *control.Manager) awsapi.Service {
	s := api{manager: m, v2: true}
	return s.service("20180523", slices.Concat(s.operations(), []awsapi.Operation{s.addVPC(), s.deleteVPC()}, unsupportedOperations()))
}

func (s api) operations() []awsapi.Operation {
	return []awsapi.Operation{
		s.create(), s.describe(), s.list(), s.update(), s.delete(), s.start(), s.stop(), s.discover(),
		s.addInput(), s.addProcessor(), s.deleteProcessor(), s.addOutput(), s.deleteOutput(),
		s.addReference(), s.deleteReference(), s.addLogging(), s.deleteLogging(),
		s.tag(), s.untag(), s.listTags(),
	}
}

func (s api) service(date string, operations []awsapi.Operation) awsapi.Service {
	for i := range operations {
		op := &operations[i]
		op.Input.Name = op.Name + "Request"
		op.Handle = s.wrap(op.Handle)
	}
	sorting.Sort(operations, func(a, b awsapi.Operation) int { return strings.Compare(a.Name, b.Name) })
	return awsapi.Service{
		Target: "KinesisAnalytics_" + date, Namespace: "com.amazonaws.kinesis.analytics.v" + date,
		SigningName: "kinesisanalytics", Operations: operations,
	}
}

// wrap adds what all operations share.
func (s api) wrap(handle handler) handler {
	return func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
		if path := shapes.FindUnsupported(r.Struct, nil); path != nil {
			return nil, s.translate(unsupported(path[len(path)-1]))
		}
		r.Caller = r.Caller.AsOwner() // see control.Authorize
		reply, err := handle(ctx, r)
		if err != nil {
			return nil, s.translate(err)
		}
		if reply == nil {
			reply = func(shape.Out) {}
		}
		return reply, nil
	}
}

// translate returns err as this version of the API reports it.
func (s api) translate(err error) error {
	e := *awsapi.ErrorOf(err)
	notRunnable, _ := errors.AsType[*control.NotRunnableError](err)
	_, tooManyTags := errors.AsType[*control.TooManyTagsError](err)
	switch {
	case e.Code == awsapi.CodeInternalFailure, e.Code == codeNoSchema: // keep the cause and the details
		return err
	case tooManyTags: // has "message" in both versions
		return &awsapi.Error{Code: codeTooManyTags, Message: e.Message}
	case notRunnable != nil && notRunnable.InCode:
		e.Code = codeCodeValidation
	case stream.CodeOf(err) == stream.CodeFenced:
		e.Code = codeConcurrent
	case e.Code == awsapi.CodeServiceUnavailable:
		e.Code = codeUnavailable
	}
	return s.errorWith(e, func(shape.Out) {})
}

// errorWith returns e with further members. Version 2 capitalizes the member for the message.
func (s api) errorWith(e awsapi.Error, members shape.Reply) error {
	if !s.v2 {
		return e.With(members)
	}
	return (&awsapi.Error{Code: e.Code, Status: e.Status}).With(func(o shape.Out) {
		o.Text("Message", e.Message)
		members(o)
	})
}

func invalid(format string, args ...any) error {
	return awsapi.InvalidArgument(fmt.Sprintf(format, args...))
}

func keyOf(r *awsapi.Request) app.Key {
	return app.Key{Realm: r.Caller.Realm, Name: r.Text("ApplicationName")}
}

// namedApplication is the access rule of the operations that have an ApplicationName.
func namedApplication(r *awsapi.Request) (string, error) { return keyOf(r).ARN(), nil }
