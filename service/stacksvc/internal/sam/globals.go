package sam

import "slices"

func (e *expansion) checkGlobals() {
	for kind, section := range e.template.get("Globals").members() {
		switch kind {
		case "Function":
			section.allow(functionCopied, functionTranslated)
		case "SimpleTable":
			section.allow("SSESpecification")
		case "LayerVersion":
			section.allow("PublishLambdaVersion")
		case "Api", "HttpApi", "WebSocketApi", "StateMachine", "CapacityProvider":
			// The engine reports the resources to which these apply.
		default:
			section.fail("is not a supported section")
		}
	}
}

// withGlobals returns the properties of a resource, merged with the Globals that it does not ignore.
func (e *expansion) withGlobals(kind string, resource node) node {
	properties, ignored := resource.get("Properties"), resource.get("IgnoreGlobals")
	globals := without(e.template.get("Globals").get(kind).object())
	if len(globals) == 0 || ignored.value == "*" {
		return properties
	}
	resource.charge(globals)
	for _, name := range ignored.items() {
		if globals[name.text()] == nil {
			name.fail("must name a property of Globals.%s", kind)
		}
		delete(globals, name.text())
	}
	if properties.get("Architectures").value != nil {
		delete(globals, "Architectures") // a function has only one
	}
	properties.value = merge(globals, properties.object())
	return properties
}

// merge joins lists and merges mappings. Otherwise the local value wins.
func merge(global, local any) any {
	switch local := local.(type) {
	case list:
		if global, ok := global.(list); ok && len(global) > 0 {
			return slices.Concat(global, local)
		}
	case object:
		if global, ok := global.(object); ok && !isIntrinsic(global) && !isIntrinsic(local) {
			merged := without(global)
			for name, value := range local {
				merged[name] = merge(global[name], value)
			}
			return merged
		}
	}
	return local
}
