// Package reference describes shapes in Markdown, for the generated API references.
package reference

import (
	"fmt"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi/shape"
)

// WriteMembers writes a table of the members of a structure, including nested ones.
func WriteMembers(b *strings.Builder, s *shape.Shape) {
	b.WriteString("| Member | Type | Constraints | Description |\n|---|---|---|---|\n")
	documentMembers(b, "", s, nil)
}

// documentMembers lists the members of s, unless s is one of the structures that enclose it.
func documentMembers(b *strings.Builder, prefix string, s *shape.Shape, outer []*shape.Shape) {
	if slices.Contains(outer, s) {
		return
	}
	outer = append(outer, s)
	for _, m := range s.Members {
		name := prefix + m.Name
		if m.Missing && m.Doc == "" {
			m.Doc = "not supported"
		}
		label := "`" + name + "`"
		if m.Required {
			label += " (required)"
		}
		fmt.Fprintf(b, "| %s | %s | %s | %s |\n", label, strings.ToLower(m.Shape.Kind.String()), constraints(m.Shape), m.Doc)
		switch {
		case m.Shape.Kind == shape.Structure:
			documentMembers(b, name+".", m.Shape, outer)
		case m.Shape.Kind == shape.List && m.Shape.Element.Kind == shape.Structure:
			documentMembers(b, name+"[].", m.Shape.Element, outer)
		case m.Shape.Kind == shape.List:
			documentPart(b, name+"[]", m.Shape.Element, "each element")
		case m.Shape.Kind == shape.Map:
			documentPart(b, name+"{key}", m.Shape.Key, "each key")
			documentPart(b, name+"{value}", m.Shape.Element, "each value")
		}
	}
}

func documentPart(b *strings.Builder, name string, s *shape.Shape, doc string) {
	fmt.Fprintf(b, "| `%s` | %s | %s | %s |\n", name, strings.ToLower(s.Kind.String()), constraints(s), doc)
}

func constraints(s *shape.Shape) string {
	var all []string
	if bounds := s.Bounds; bounds != nil {
		unit := ""
		switch s.Kind {
		case shape.String:
			unit = " characters"
		case shape.Blob:
			unit = " bytes"
		case shape.List:
			unit = " elements"
		case shape.Map:
			unit = " entries"
		}
		switch {
		case bounds.Max == bounds.Min:
			all = append(all, fmt.Sprintf("exactly %d", bounds.Min))
		case bounds.Max == shape.NoMax:
			all = append(all, fmt.Sprintf("at least %d%s", bounds.Min, unit))
		default:
			all = append(all, fmt.Sprintf("%d to %d%s", bounds.Min, bounds.Max, unit))
		}
	}
	if s.Pattern != nil {
		all = append(all, "`"+strings.ReplaceAll(s.Pattern.Text, "|", `\|`)+"`")
	}
	if s.Enum != nil {
		all = append(all, strings.Join(s.Enum, ", "))
	}
	return strings.Join(all, "; ")
}
