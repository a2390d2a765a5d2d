package resourcetypes

import "strings"

func glueJob() kind {
	return kind{
		api: glueAPI, createdBy: "CreateJob", properties: "Name *",
		name: naming{path: "Name", maxLength: 255}, arn: "glue:job/", tags: glueTags("arn"),
		read:   func(s *step) object { return s.find("GetJob", object{"JobName": s.name}).Object("Job") },
		update: func(s *step) { s.do("UpdateJob", object{"JobName": s.name, "JobUpdate": s.p.Omit("Name Tags")}) },
		remove: func(s *step) { s.do("DeleteJob", object{"JobName": s.name}) },
	}
}

func glueWorkflow() kind {
	return kind{
		api: glueAPI, createdBy: "CreateWorkflow", properties: "Name *",
		name: naming{path: "Name", maxLength: 255}, arn: "glue:workflow/", tags: glueTags("arn"),
		read: reads("GetWorkflow", "Name", "Workflow"),
		update: func(s *step) {
			s.do("UpdateWorkflow", object{"Description": "", "DefaultRunProperties": object{}}.With(s.p.Omit("Tags")))
		},
		remove: calls("DeleteWorkflow", "Name"),
	}
}

func glueTrigger() kind {
	return kind{
		api: glueAPI, createdBy: "CreateTrigger", properties: "Name *", replacedBy: "Type WorkflowName",
		name: naming{path: "Name", maxLength: 255}, arn: "glue:trigger/", tags: glueTags("arn"),
		read: reads("GetTrigger", "Name", "Trigger"),
		update: func(s *step) {
			changes := object{"Description": ""}.With(s.p.Pick("Description Schedule Actions Predicate"))
			s.do("UpdateTrigger", object{"Name": s.name, "TriggerUpdate": changes})
			switch start, active := s.p.Bool("StartOnCreation"), s.found.Text("State") == "ACTIVATED"; {
			case start == s.old.Bool("StartOnCreation"), s.p.Text("Type") == "ON_DEMAND": // starting that would fire it
			case start && !active:
				s.do("StartTrigger", s.p.Pick("Name"))
			case !start && active:
				s.do("StopTrigger", s.p.Pick("Name"))
			}
		},
		remove: calls("DeleteTrigger", "Name"),
	}
}

func dataPipeline() kind {
	create := func(s *step) {
		input := s.p.Pick("Name Description").With(object{"uniqueId": s.resource.Token})
		s.setNote(noteID, s.do("CreatePipeline", s.tagged(input)).Text("pipelineId"))
	}
	return kind{
		api: "DataPipeline", name: naming{path: "Name"}, replacedBy: "Description", ref: "pipelineId", attributes: "PipelineId=pipelineId",
		properties: `Name! Description Activate:bool PipelineTags[{Key! Value!}] PipelineObjects[{Id! Name! Fields![{Key! StringValue RefValue}]}]
			ParameterObjects[{Id! Attributes![{Key! StringValue!}]}] ParameterValues[{Id! StringValue!}]`,
		check: func(c *checker) { c.p = renamed(c.p, "PipelineTags", "Tags") },
		tags:  &tagging{described: true, add: "AddTags", remove: "RemoveTags", target: "pipelineId", source: "pipelineId"},
		read: func(s *step) object {
			if s.lostID() {
				create(s) // the same uniqueId returns the same ID
				s.ignore(hasCode("InvalidRequest"))
			}
			if s.note(noteID) == "" {
				return nil
			}
			return pipelineProperties(s.find("DescribePipelines", object{"pipelineIds": []any{s.note(noteID)}}))
		},
		create: create, configure: configurePipeline,
		remove: func(s *step) { s.do("DeletePipeline", s.found.Pick("pipelineId")) },
	}
}

func configurePipeline(s *step) {
	const definition = "PipelineObjects ParameterObjects ParameterValues"
	pipeline, defined := s.found.Pick("pipelineId"), len(s.p.List("PipelineObjects")) > 0
	activated := s.found.Text("@pipelineState") != "PENDING"
	// An interrupted creation must not run an on-demand pipeline a second time.
	if !s.changed(definition+" Activate") || s.old == nil && activated {
		return
	}
	if defined && s.changed(definition) {
		if output := s.do("PutPipelineDefinition", pipeline.With(s.p.Pick(definition))); output.Bool("errored") {
			s.fail("the pipeline's definition is invalid: %s", pipelineErrors(output))
		}
	}
	if defined && s.p.Text("Activate") != "false" {
		s.do("ActivatePipeline", pipeline)
	} else if activated {
		s.do("DeactivatePipeline", pipeline)
	}
}

// pipelineProperties returns the one pipeline in an output of DescribePipelines, with its fields as members and
// its Tags as a map. It returns nil if there is none.
func pipelineProperties(output object) object {
	list := output.Objects("pipelineDescriptionList")
	if len(list) == 0 {
		return nil
	}
	tags := object{}
	for _, tag := range list[0].Objects("tags") {
		tags[tag.Text("key")] = tag.Text("value")
	}
	pipeline := object{"pipelineId": list[0]["pipelineId"], "Tags": tags}
	for _, field := range list[0].Objects("fields") {
		pipeline[field.Text("key")] = field["stringValue"]
	}
	return pipeline
}

// pipelineErrors returns the validation errors in an output of PutPipelineDefinition as one text.
func pipelineErrors(output object) string {
	var texts []string
	for _, fault := range output.Objects("validationErrors") {
		texts = append(texts, fault.Text("id")+": "+strings.Join(fault.Texts("errors"), " "))
	}
	return strings.Join(texts, "; ")
}
