package sam

import "strings"

// renameAll sets the resources and outputs of the result, with references that name generated resources.
func (e *expansion) renameAll(expanded object) {
	rename := func(name string) string {
		if ids := e.renamed[name]; len(ids) > 0 {
			return ids[0]
		}
		if dot := strings.LastIndexByte(name, '.'); dot >= 0 && len(e.renamed[name[:dot]]) > 0 {
			return e.renamed[name[:dot]][0] + name[dot:]
		}
		return name
	}
	for id, resource := range e.resources {
		e.resources[id] = mapReferences(resource, rename)
		if copied, ok := e.resources[id].(object); ok && copied["DependsOn"] != nil {
			copied["DependsOn"] = e.renameDependencies(e.template.get("Resources").child(id, copied).get("DependsOn"))
		}
	}
	if len(e.resources) > 0 {
		expanded["Resources"] = e.resources
	}
	set(expanded, "Outputs", mapReferences(expanded["Outputs"], rename))
}

func (e *expansion) renameDependencies(dependsOn node) list {
	renamed := list{}
	for _, dependency := range dependsOn.items() {
		name, _ := dependency.value.(string)
		if e.renamed[name] == nil {
			renamed = append(renamed, dependency.value)
		}
		for _, id := range e.renamed[name] {
			dependsOn.charge(id)
			renamed = append(renamed, id)
		}
	}
	return renamed
}

// mapReferences returns a deep copy in which each NAME or NAME.ATTRIBUTE of Ref, Fn::GetAtt and Fn::Sub has
// passed through rename.
func mapReferences(value any, rename func(string) string) any {
	switch value := value.(type) {
	case list:
		copied := make(list, len(value))
		for i, item := range value {
			copied[i] = mapReferences(item, rename)
		}
		return copied
	case object:
		copied := make(object, len(value))
		for name, member := range value {
			copied[name] = mapReferences(member, rename)
			if len(value) == 1 {
				copied[name] = mapArguments(name, copied[name], rename)
			}
		}
		return copied
	}
	return value
}

func mapArguments(function string, arguments any, rename func(string) string) any {
	if text, ok := arguments.(string); ok {
		switch function {
		case "Ref", "Fn::GetAtt":
			return rename(text)
		case "Fn::Sub":
			return mapVariables(text, nil, rename)
		}
	}
	if name := attributeName(arguments); function == "Fn::GetAtt" && name != "" {
		id, attribute, _ := strings.Cut(rename(name), ".")
		return list{id, attribute}
	}
	if pair, _ := arguments.(list); function == "Fn::Sub" && len(pair) == 2 {
		if text, ok := pair[0].(string); ok {
			return list{mapVariables(text, pair[1], rename), pair[1]}
		}
	}
	return arguments
}

// attributeName returns the arguments of Fn::GetAtt as NAME.ATTRIBUTE, or "" if they are not literal.
func attributeName(arguments any) string {
	if pair, _ := arguments.(list); len(pair) == 2 {
		id, _ := pair[0].(string)
		if attribute, ok := pair[1].(string); ok && id != "" {
			return id + "." + attribute
		}
	}
	text, _ := arguments.(string)
	return text
}

// mapVariables renames the variables in the text of an Fn::Sub, except those that it defines itself.
func mapVariables(text string, defined any, rename func(string) string) string {
	parts := strings.Split(text, "${")
	for i, part := range parts[1:] {
		if name, rest, ok := strings.Cut(part, "}"); ok && lookup(defined, name) == nil {
			parts[i+1] = rename(name) + "}" + rest
		}
	}
	return strings.Join(parts, "${")
}

// parametersIn returns the template's parameters that value refers to, with their values if they are known.
func (e *expansion) parametersIn(value any) map[string]string {
	used := map[string]string{}
	mapReferences(value, func(name string) string {
		if lookup(e.template.value, "Parameters", name) != nil {
			used[name] = e.parameters[name]
		}
		return name
	})
	return used
}
