package analytics

import (
	"context"
	"errors"
	"time"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/control"
)

const positionMember = "InputStartingPositionConfiguration"

func readPosition(v shape.Struct) control.From {
	return control.From{Position: app.Position(v.Inner(positionMember).Text("InputStartingPosition"))}
}

func flinkRunMembers() []shape.Member {
	return []shape.Member{flinkOnly("FlinkRunConfiguration"), flinkOnly("ApplicationRestoreConfiguration")}
}

func (s api) start() awsapi.Operation {
	listName, idName := "InputConfigurations", "Id"
	if s.v2 {
		listName, idName = "SqlRunConfigurations", "InputId"
	}
	inputs := shapes.Required(listName, list(structure(idMember(idName), shapes.Required(positionMember, positionShape, "where to begin"))), "at most one")
	if s.v2 {
		inputs.Required = false
		inputs = shapes.Optional("RunConfiguration", structure(append(flinkRunMembers(), inputs)...), "how to start")
	}
	return awsapi.Operation{
		Name: "StartApplication", Doc: "Checks the code of a READY application and starts it.", Resource: namedApplication,
		Notes: []string{
			"LAST_STOPPED_POINT also restores the open windows. At the first start it means NOW.",
			"Functions must exist on the server. A missing stream, delivery stream or object does not prevent the start.",
		},
		Input:  structure(applicationName, inputs),
		Errors: []string{codeInvalidConfiguration, awsapi.CodeInvalidArgument, awsapi.CodeResourceInUse, awsapi.CodeResourceNotFound},
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			run, id, from := r.Struct, "", control.From{}
			if s.v2 {
				run = r.Inner("RunConfiguration")
			}
			if run.Len(listName) > 1 {
				return nil, onlyOne("input")
			}
			for _, input := range run.List(listName) {
				id, from = input.Text(idName), readPosition(input)
			}
			err := s.manager.Start(ctx, r.Authorize, keyOf(r), id, from)
			if _, ok := errors.AsType[*control.NotRunnableError](err); ok {
				err = &awsapi.Error{Code: codeInvalidConfiguration, Message: awsapi.ErrorOf(err).Message}
			}
			return nil, err
		},
	}
}

func (s api) stop() awsapi.Operation {
	return awsapi.Operation{
		Name: "StopApplication", Doc: "Stops a running application.", Resource: namedApplication,
		Input:  structure(applicationName, onlyIf(s.v2, shapes.Optional("Force", booleanShape, "not needed: STARTING and UPDATING applications can always be stopped"))),
		Errors: []string{awsapi.CodeResourceInUse, awsapi.CodeResourceNotFound},
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			return nil, s.manager.Stop(ctx, keyOf(r))
		},
	}
}

func (s api) delete() awsapi.Operation {
	return awsapi.Operation{
		Name: "DeleteApplication", Doc: "Stops an application and deletes it with its state.", Resource: namedApplication,
		Input:  structure(applicationName, shapes.Required("CreateTimestamp", &shape.Shape{Kind: shape.Timestamp}, "from DescribeApplication")),
		Errors: []string{codeConcurrent, awsapi.CodeResourceNotFound},
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			return nil, s.manager.Delete(ctx, keyOf(r), time.UnixMilli(max(r.Int("CreateTimestamp", 0), 0)))
		},
	}
}
