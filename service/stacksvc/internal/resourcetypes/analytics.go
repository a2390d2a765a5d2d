package resourcetypes

import (
	"strings"

	"github.com/runnel-io/runnel/service/stacksvc/internal/resourcetypes/internal/props"
)

// analytics is a version of the Kinesis Data Analytics API. Version 2 nests what version 1 has at the top.
type analytics struct {
	api                   string
	configured, described string // the prefixes of the paths to inputs, outputs and reference data
}

var (
	analyticsV1 = analytics{api: "KinesisAnalytics_20150814"}
	analyticsV2 = analytics{
		"KinesisAnalytics_20180523", "ApplicationConfiguration.SqlApplicationConfiguration.",
		"ApplicationConfigurationDescription.SqlApplicationConfigurationDescription.",
	}
)

func describeApplication(s *step) object {
	return s.find("DescribeApplication", s.p.Pick("ApplicationName")).Object("ApplicationDetail")
}

// changeApplication calls an operation on the current version. The stack's other resources may be changing it too.
func changeApplication(s *step, operation string, input object) {
	s.poll(func() bool {
		application := s.do("DescribeApplication", s.p.Pick("ApplicationName")).Object("ApplicationDetail")
		s.do(operation, input.With(object{"ApplicationName": s.p["ApplicationName"], "CurrentApplicationVersionId": application["ApplicationVersionId"]}))
		return !s.ignore(hasCode("ConcurrentModification"))
	})
}

// update returns the input of UpdateApplication for changes to inputs, outputs or reference data.
func (a analytics) update(changes object) object {
	if a == analyticsV1 {
		return object{"ApplicationUpdate": changes}
	}
	return object{"ApplicationConfiguration": object{"SqlApplicationConfiguration": changes}}
}

func (a analytics) application() kind {
	k := kind{
		api: a.api, createdBy: "CreateApplication", properties: "ApplicationName ApplicationDescription ApplicationCode Inputs!",
		replacedBy: "ApplicationDescription ApplicationMode ApplicationConfiguration.VpcConfigurations",
		name:       naming{path: "ApplicationName", maxLength: 128}, attributes: "Id=name",
		tags: &tagging{source: "ApplicationARN"}, status: "ApplicationStatus",
		read: describeApplication, update: a.updateApplication,
		remove: func(s *step) { s.do("DeleteApplication", s.found.Pick("ApplicationName CreateTimestamp")) },
		check: func(c *checker) {
			c.rejectIf(len(c.p.List(a.configured+"Inputs")) > 1, a.configured+"Inputs", "an application has at most one input")
			for _, path := range []string{a.configured + "Outputs", a.configured + "ReferenceDataSources"} {
				c.rejectIf(c.p.Has(path), path, "outputs and reference data are separate resources")
			}
		},
	}
	if a == analyticsV2 {
		k.properties = "ApplicationName ApplicationDescription ApplicationMode RuntimeEnvironment!(SQL-1_0) ServiceExecutionRole! ApplicationConfiguration" + tagList
		k.inert = "ApplicationMaintenanceConfiguration"
	}
	return k
}

// updateApplication changes the input and the code in one call, because a running application compiles each version.
func (a analytics) updateApplication(s *step) {
	changes := object{}
	switch wanted, current := s.p.Objects(a.configured+"Inputs"), s.found.Objects(a.described+"InputDescriptions"); {
	case len(wanted) < len(current) && s.changed(a.configured+"Inputs"):
		s.fail("the input of an application cannot be removed")
	case len(wanted) > len(current):
		changeApplication(s, "AddApplicationInput", object{"Input": wanted[0]})
	case len(wanted) > 0:
		const processor = "InputProcessingConfiguration"
		id := current[0].Pick("InputId")
		if has := current[0].Has(processor + "Description"); has && !wanted[0].Has(processor) {
			changeApplication(s, "DeleteApplication"+processor, id)
		} else if !has && wanted[0].Has(processor) {
			changeApplication(s, "AddApplication"+processor, id.With(wanted[0].Pick(processor)))
		}
		changes["Inputs"] = []any{wanted[0].With(id).With(object{"InputParallelism": object{"Count": wanted[0].Int("InputParallelism.Count", 1)}})}
	}
	input := a.update(changes).With(s.p.Pick("ServiceExecutionRole"))
	if a == analyticsV1 {
		changes["ApplicationCode"] = s.p.Text("ApplicationCode")
	} else {
		code := s.p.Text("ApplicationConfiguration.ApplicationCodeConfiguration.CodeContent.TextContent")
		input.Object("ApplicationConfiguration")["ApplicationCodeConfiguration"] = object{"CodeContent": object{"TextContent": code}}
	}
	changeApplication(s, "UpdateApplication", input)
}

// part returns the type of an application's output, reference data or logging option. id is the member that
// holds its ID.
func (a analytics) part(name, id string) kind {
	update := a.update
	if name == "CloudWatchLoggingOption" { // not part of the SQL configuration
		a.described, update = "", func(changes object) object { return changes }
	}
	return kind{
		api: a.api, createdBy: "AddApplication" + name, properties: "ApplicationName! " + name + "!", replacedBy: "ApplicationName",
		ref: id, attributes: "Id=" + id, status: "ApplicationStatus",
		identity: "CreateTimestamp", // IDs are unique only within one application
		read: func(s *step) object {
			application := describeApplication(s)
			for _, part := range application.Objects(a.described + name + "Descriptions") {
				for _, member := range part.Keys() {
					part[strings.TrimSuffix(member, "Description")] = part[member]
				}
				if s.note(noteID) == part.Text(id) || s.note(noteID) == "" && props.Contains(part, s.p.Object(name).Omit("ReferenceSchema")) {
					return part.With(application.Pick("ApplicationStatus CreateTimestamp"))
				}
			}
			return nil
		},
		create:    func(s *step) { changeApplication(s, "AddApplication"+name, s.p) },
		configure: func(s *step) { s.setNote(noteID, s.found.Text(id)) },
		update: func(s *step) {
			changeApplication(s, "UpdateApplication", update(object{name + "s": []any{s.p.Object(name).With(s.found.Pick(id))}}))
		},
		remove: func(s *step) { changeApplication(s, "DeleteApplication"+name, s.found.Pick(id)) },
	}
}
