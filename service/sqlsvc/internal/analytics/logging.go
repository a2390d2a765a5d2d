package analytics

import (
	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
)

const loggingID = "CloudWatchLoggingOptionId"

func (f form) loggingShape() *shape.Shape {
	return structure(f.id(loggingID), f.needed("LogStreamARN", arnShape, "receives the application's errors"), f.role("RoleARN"))
}

func hasLogging(v shape.Struct, d *app.Definition) bool {
	return d.Logging != nil && d.Logging.ID == v.Text(loggingID)
}

func (f form) readLogging(v shape.Struct, d *app.Definition) error {
	switch {
	case f.updating && !hasLogging(v, d):
		return unknownID(v, loggingID)
	case !f.updating && d.Logging != nil:
		return onlyOne("logging option")
	case !f.updating:
		d.Logging = &app.Logging{}
	}
	f.readText(v, "LogStreamARN", &d.Logging.LogStreamARN)
	f.readRole(v, "RoleARN", &d.Logging.Role)
	return nil
}

func (v view) writeLogging(o shape.Out) {
	writeSingle(o, "CloudWatchLoggingOptionDescriptions", v.Logging != nil, func(o shape.Out) {
		o.Text(loggingID, v.Logging.ID)
		o.Text("LogStreamARN", v.Logging.LogStreamARN)
		v.writeRole(o, "RoleARN", v.Logging.Role)
	})
}

func (s api) addLogging() awsapi.Operation {
	f := s.creation()
	return s.changeOperation(change{
		name: "AddApplicationCloudWatchLoggingOption", doc: "Adds a logging option. An application has at most one.", token: true,
		notes:   []string{"The option has no effect. `runnel app describe` and the node's log show an application's problems."},
		members: []shape.Member{shapes.Required("CloudWatchLoggingOption", f.loggingShape(), "the option")},
		edit: func(r shape.Struct, d *app.Definition) error {
			return f.readLogging(r.Inner("CloudWatchLoggingOption"), d)
		},
		reply: versionAnd(view.writeLogging),
	})
}

func (s api) deleteLogging() awsapi.Operation {
	return s.changeOperation(change{
		name: "DeleteApplicationCloudWatchLoggingOption", doc: "Removes the logging option.", token: true,
		members: []shape.Member{idMember(loggingID)},
		edit: func(r shape.Struct, d *app.Definition) error {
			if !hasLogging(r, d) {
				return unknownID(r, loggingID)
			}
			d.Logging = nil
			return nil
		},
		reply: versionAnd(view.writeLogging),
	})
}
