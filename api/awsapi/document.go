package awsapi

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi/shape"
)

// WriteDocument writes what the operations of s take and answer, as Markdown.
func WriteDocument(w io.Writer, title string, s Service) error {
	var b strings.Builder
	fmt.Fprintf(&b, "# %s\n\nThis page is generated from the operation definitions in the code, and a test keeps it current.\n", title)
	if s.Target != "" {
		fmt.Fprintf(&b, "The `X-Amz-Target` of a request is `%s.<Operation>`.\n", s.Target)
	}
	for _, op := range s.Operations {
		fmt.Fprintf(&b, "\n## %s\n\n%s\n\n", op.Name, op.Doc)
		if op.Route != "" {
			fmt.Fprintf(&b, "Route: `%s`\n\n", op.Route)
		}
		if op.Input == nil || len(op.Input.Members) == 0 {
			b.WriteString("This operation has no parameters.\n")
		} else {
			b.WriteString("| Member | Type | Constraints | Description |\n|---|---|---|---|\n")
			documentMembers(&b, "", op.Input, nil)
		}
		fmt.Fprintf(&b, "\nErrors: %s.\n", strings.Join(op.Errors, ", "))
		if op.Exceptions != nil {
			fmt.Fprintf(&b, "\nErrors sent as events: %s.\n", strings.Join(op.Exceptions, ", "))
		}
		for _, note := range op.Notes {
			fmt.Fprintf(&b, "\nIn Runnel: %s\n", note)
		}
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// documentMembers lists the members of s, unless s is one of the structures that enclose it.
func documentMembers(b *strings.Builder, prefix string, s *shape.Shape, outer []*shape.Shape) {
	if slices.Contains(outer, s) {
		return
	}
	outer = append(outer, s)
	for _, m := range s.Members {
		name := prefix + m.Name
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
