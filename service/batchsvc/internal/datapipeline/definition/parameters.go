package definition

import (
	"regexp"
	"slices"
	"strings"
)

var parameterTypes = map[string]*regexp.Regexp{
	"": nil, "String": nil,
	"Integer":            regexp.MustCompile(`^-?\d+$`),
	"Double":             regexp.MustCompile(`^-?(\d+\.?\d*|\.\d+)$`),
	"AWS::S3::ObjectKey": regexp.MustCompile(`^(s3[an]?://|#\{)`),
}

// resolveParameters applies defaults and checks values. A value needs no declaration.
func (g *Graph) resolveParameters(d *Definition) {
	g.parameters, g.declared = map[string][]string{}, map[string]Fields{}
	for _, v := range d.Values {
		if g.parameters[v.Key] = append(g.parameters[v.Key], v.Value); !isUserField(v.Key) {
			g.errorf(v.Key, "the id of a parameter must begin with my or *my")
		}
	}
	for _, p := range d.Parameters {
		attribute := func(key string) string { return strings.Join(p.Fields.Get(key), ", ") }
		values, allowed := g.parameters[p.ID], p.Fields.Get("allowedValues")
		if g.declared[p.ID] = p.Fields; values == nil {
			values = p.Fields.Get("default")
		}
		if values != nil || strings.EqualFold(attribute("optional"), "true") {
			g.parameters[p.ID] = values
		}
		switch pattern, known := parameterTypes[attribute("type")]; {
		case !known || !isUserField(p.ID):
			g.errorf(p.ID, "a parameter needs an id that begins with my or *my, and the type String, Integer, Double or AWS::S3::ObjectKey")
		case len(values) > 1 && !strings.EqualFold(attribute("isArray"), "true"):
			g.errorf(p.ID, "the parameter has several values, which needs isArray")
		case g.secret[p.ID]:
		case pattern != nil && slices.ContainsFunc(values, func(v string) bool { return !pattern.MatchString(v) }):
			g.errorf(p.ID, "the value is not of the type %s", attribute("type"))
		case allowed != nil && slices.ContainsFunc(values, func(v string) bool { return !slices.Contains(allowed, v) }):
			g.errorf(p.ID, "the value must be one of %.500s", attribute("allowedValues"))
		}
	}
}
