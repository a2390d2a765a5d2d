package translate

import "strings"

// Pipeline returns the one pipeline in an output of DescribePipelines, with its fields as members and
// its Tags as a map. It returns nil if there is none.
func Pipeline(output object) object {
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

// PipelineErrors returns the validation errors in an output of PutPipelineDefinition as one text.
func PipelineErrors(output object) string {
	var texts []string
	for _, fault := range output.Objects("validationErrors") {
		texts = append(texts, fault.Text("id")+": "+strings.Join(fault.Texts("errors"), " "))
	}
	return strings.Join(texts, "; ")
}
