// Package sam expands the AWS::Serverless transform.
//
// Generated resources have the logical IDs that AWS gives them, because templates refer to them. Only the
// hashes that end the IDs of versions and layers differ. A feature that needs a service which Runnel lacks
// becomes a placeholder: a resource of an unsupported type, which the engine reports or skips.
package sam

import (
	"maps"
	"slices"
	"strings"
)

const (
	serverless = "AWS::Serverless::"

	// maxGeneratedBytes limits the generated resources, each of which may repeat Globals and tags.
	maxGeneratedBytes = 8 << 20
	maxProblems       = 100
)

// Problem is a fault in a template.
type Problem struct {
	Path    []string // in the template, such as Resources, Consumer, Properties, CodeUri
	Message string
}

// expansion is the state of one call of Expand.
type expansion struct {
	template   node
	parameters map[string]string

	resources, conditions object // of the result
	origins               map[string]string
	// renamed maps what the template refers to, such as Consumer.Alias, to generated logical IDs.
	// Only a connector has more than one.
	renamed        map[string][]string
	generatedBytes int
	problems       []Problem
}

// Expand returns a template without Globals and without the serverless types that it knows. It does not
// modify its input. Values are map[string]any, []any, string, json.Number, bool or nil, and intrinsic
// functions have their long form. parameters has the values that are known and not secret, pseudo
// parameters included. origins maps each generated logical ID to the logical ID that it came from.
//
// A CodeUri, ContentUri or Location that is a local path is passed on as a string in Code, Content or
// TemplateURL. If there are problems, the result may be incomplete.
func Expand(template map[string]any, parameters map[string]string) (expanded map[string]any, origins map[string]string, problems []Problem) {
	e := &expansion{
		parameters: parameters, resources: object{}, conditions: object{},
		origins: map[string]string{}, renamed: map[string][]string{},
	}
	e.template = node{e: e, value: template}
	e.checkGlobals()
	maps.Copy(e.conditions, e.template.get("Conditions").object())
	maps.Copy(e.resources, e.template.get("Resources").object())
	for id, resource := range e.template.get("Resources").members() {
		e.expandResource(id, resource)
	}
	// Connectors need the generated roles.
	for id, resource := range e.template.get("Resources").members() {
		e.expandConnectors(id, resource)
	}

	expanded = without(template, "Globals")
	if len(e.conditions) > 0 {
		expanded["Conditions"] = e.conditions
	}
	e.renameAll(expanded)
	return expanded, e.origins, e.problems
}

// stopped reports whether the expansion has reached a limit. Loops over the template then end.
func (e *expansion) stopped() bool {
	return e.generatedBytes > maxGeneratedBytes || len(e.problems) >= maxProblems
}

func (e *expansion) expandResource(id string, resource node) {
	typeName, _ := lookup(resource.value, "Type").(string)
	kind, ok := strings.CutPrefix(typeName, serverless)
	if !ok {
		return
	}
	var expand func(*source)
	switch kind {
	case "Function":
		expand = expandFunction
	case "LayerVersion":
		expand = expandLayer
	case "SimpleTable":
		expand = expandTable
	case "Application":
		expand = expandApplication
	case "Api", "HttpApi", "StateMachine":
		expand = expandUnsupported
	default:
		return
	}
	delete(e.resources, id)
	expand(&source{node: resource, id: id, kind: kind, properties: e.withGlobals(kind, resource)})
}

// source is a serverless resource that is being expanded.
type source struct {
	node
	id, kind   string
	properties node // merged with Globals
}

// add generates a resource that inherits the source's condition and retention, and returns it.
func (s *source) add(id, typeName string, properties object) object {
	resource := s.pick("Condition DeletionPolicy UpdateReplacePolicy")
	resource["Type"], resource["Properties"] = typeName, properties
	s.charge(resource)
	s.charge(id)
	if _, taken := s.e.resources[id]; taken {
		s.fail("generates the logical ID %s, which another resource has; rename one of them", id)
		return resource
	}
	s.e.resources[id], s.e.origins[id] = resource, s.id
	return resource
}

// addMain generates the resource that stands for the source, with all its attributes.
func (s *source) addMain(id, typeName string, properties object) object {
	resource := s.add(id, typeName, properties)
	maps.Copy(resource, without(s.object(), "Type", "Properties", "Description", "IgnoreGlobals", "Connectors"))
	return resource
}

// charge counts a value towards maxGeneratedBytes.
func (n node) charge(value any) {
	if n.e.stopped() {
		return
	}
	if n.e.generatedBytes += len(encode(value)); n.e.generatedBytes > maxGeneratedBytes {
		n.fail("makes the expanded template larger than %d MiB; shorten Globals or use nested stacks", maxGeneratedBytes>>20)
	}
}

// expose makes Ref accept ID.property for a generated resource.
func (s *source) expose(property, id string) { s.e.renamed[s.id+"."+property] = []string{id} }

// addDefault generates a resource for a property that is absent, or that Fn::If can make absent. It returns the
// property's new value, in which reference stands for the generated resource.
func (s *source) addDefault(property node, reference any, generate func() object) any {
	name, yes, no, isIf := property.branches()
	var condition any = object{"Condition": name}
	switch {
	case property.absent() || isIf && yes.absent() && no.absent():
		generate()
		return reference
	case isIf && yes.absent():
		yes.value = reference
	case isIf && no.absent():
		no.value, condition = reference, object{"Fn::Not": list{condition}}
	default:
		return property.value
	}
	resource := generate()
	if inherited := resource["Condition"]; inherited != nil {
		condition = object{"Fn::And": list{object{"Condition": inherited}, condition}}
	}
	generated := "Generated" + digest(condition)
	s.e.conditions[generated], resource["Condition"] = condition, generated
	return choose(name, yes.value, no.value)
}

// tags returns the Tags property as a list.
func (s *source) tags() list {
	var tags list
	for key, tag := range s.properties.get("Tags").members() {
		tags = append(tags, object{"Key": key, "Value": tag.or("")})
	}
	return tags
}

// markedTags returns tags, after the tag that marks the transform's resources.
func (s *source) markedTags() list {
	const key = "lambda:createdBy"
	if tag := s.properties.get("Tags").get(key); tag.value != nil {
		tag.fail("is a reserved tag; use another key")
	}
	if s.properties.get("PropagateTags").isTrue() && len(s.tags()) > 0 {
		return s.tags() // as on AWS, propagated tags replace the mark
	}
	return slices.Concat(list{object{"Key": key, "Value": "SAM"}}, s.tags())
}
