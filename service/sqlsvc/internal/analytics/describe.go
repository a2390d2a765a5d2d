package analytics

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
)

const maxListed = 50

func (s api) describe() awsapi.Operation {
	return awsapi.Operation{
		Name: "DescribeApplication", Doc: "Returns an application's definition, version and state.", Resource: namedApplication,
		Notes:  []string{"An application that exceeds a limit returns to READY. `runnel app describe` shows why, and so does the error of StopApplication."},
		Input:  structure(applicationName, onlyIf(s.v2, shapes.Optional("IncludeAdditionalDetails", booleanShape, "SQL applications have none"))),
		Errors: []string{awsapi.CodeResourceNotFound},
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			a, err := s.manager.Apps.Get(ctx, keyOf(r))
			return s.view(a).writeDetail, err
		},
	}
}

func (s api) list() awsapi.Operation {
	after := shapes.Optional("ExclusiveStartApplicationName", nameShape, "the last name of the previous page")
	if s.v2 {
		after = shapes.Optional("NextToken", shapes.Text(1, 512), "from the previous page")
	}
	return awsapi.Operation{
		Name: "ListApplications", Doc: "Lists the applications of the caller's account and region by name.", Resource: awsapi.WholeAccount,
		Input:  structure(shapes.Optional("Limit", shapes.Integer(1, maxListed), "50 by default"), after),
		Errors: []string{awsapi.CodeValidation},
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			page, more, err := s.manager.Apps.List(ctx, r.Caller.Realm, r.Text(after.Name), int(r.Int("Limit", maxListed)))
			return func(o shape.Out) {
				shapes.WriteList(o, "ApplicationSummaries", page, func(o shape.Out, summary app.Summary) {
					s.view(&app.Application{Summary: summary}).writeSummary(o)
				})
				if !s.v2 {
					o.Bool("HasMoreApplications", more)
				} else if more {
					o.Text("NextToken", page[len(page)-1].Name)
				}
			}, err
		},
	}
}

func (v view) writeSummary(o shape.Out) {
	o.Text("ApplicationName", v.Name)
	o.Text("ApplicationARN", v.ARN())
	o.Text("ApplicationStatus", string(v.Status))
	if v.v2 {
		o.Int("ApplicationVersionId", v.Version)
		o.Text("RuntimeEnvironment", sqlRuntime)
		o.Text("ApplicationMode", "STREAMING")
	}
}

func (v view) writeDetail(o shape.Out) {
	o.Struct("ApplicationDetail", func(o shape.Out) {
		v.writeSummary(o)
		shapes.WriteText(o, "ApplicationDescription", v.Description)
		// Terraform keeps whole seconds, and sends them back in DeleteApplication.
		o.Time("CreateTimestamp", v.CreatedMs/1000*1000)
		o.Time("LastUpdateTimestamp", v.UpdatedMs/1000*1000)
		v.writeLogging(o)
		if v.v2 {
			shapes.WriteText(o, "ServiceExecutionRole", v.Role)
			o.Text("ConditionalToken", conditionalToken(v.Application))
			o.Struct("ApplicationConfigurationDescription", v.writeConfiguration)
			return
		}
		o.Int("ApplicationVersionId", v.Version)
		shapes.WriteText(o, "ApplicationCode", v.Code)
		v.writeSQLParts(o)
	})
}

// writeConfiguration omits empty structures, which Terraform would plan to remove.
func (v view) writeConfiguration(o shape.Out) {
	o.Struct("ApplicationCodeConfigurationDescription", func(o shape.Out) {
		o.Text("CodeContentType", "PLAINTEXT")
		if v.Code != "" {
			o.Struct("CodeContentDescription", func(o shape.Out) { o.Text("TextContent", v.Code) })
		}
	})
	if v.Input != nil || len(v.Outputs) > 0 || v.Reference != nil {
		o.Struct("SqlApplicationConfigurationDescription", v.writeSQLParts)
	}
	writeSingle(o, "VpcConfigurationDescriptions", v.VPC != nil, v.writeVPC)
}

func (v view) writeSQLParts(o shape.Out) {
	v.writeInputs(o)
	v.writeOutputs(o)
	v.writeReferences(o)
}
