// Package reference writes the generated API references. A page prints once what its operations
// share: errors, notes, members, structures and long patterns.
//
// test/drift and test/release read the pages, so change their parsers along with the format.
package reference

import (
	"fmt"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi/shape"
)

// Operation has the fields of an awsapi.Operation that a page shows.
type Operation struct {
	Name, Doc, Route          string
	Input                     *shape.Shape
	Errors, Exceptions, Notes []string
}

// Page returns the reference of a service. target is "" if its protocol has none.
func Page(title, target string, operations []Operation) string {
	p := newPrinter(operations)
	p.printf("# %s\n\nThis page is generated from the code. Members marked \\* are required. A range limits a number's value,\n"+
		"or a length in characters, bytes or elements. A request that uses a member that is not supported is rejected.\n", title)
	if target != "" {
		p.printf("The `X-Amz-Target` of a request is `%s.<Operation>`.\n", target)
	}
	var everywhere []string
	if len(operations) > 1 {
		everywhere = slices.DeleteFunc(slices.Clone(operations[0].Errors), func(code string) bool {
			return slices.ContainsFunc(operations, func(op Operation) bool { return !slices.Contains(op.Errors, code) })
		})
	}
	p.sentence("Errors of every operation", everywhere)
	for i, op := range operations {
		p.printf("\n## %s\n\n%s\n", op.Name, op.Doc)
		if op.Route != "" {
			p.printf("\nRoute: `%s`\n", op.Route)
		}
		if op.Input != nil && len(op.Input.Members) > 0 {
			p.printf("\n")
			p.members(op.Input, "")
		}
		p.sentence("Errors", slices.DeleteFunc(slices.Clone(op.Errors), func(code string) bool { return slices.Contains(everywhere, code) }))
		p.sentence("Errors sent as events", op.Exceptions)
		same := slices.IndexFunc(operations, func(other Operation) bool { return slices.Equal(other.Notes, op.Notes) })
		if same < i && len(op.Notes) > 0 {
			op.Notes = []string{"as for " + link(operations[same].Name) + "."}
		}
		for _, note := range op.Notes {
			p.printf("\nIn Runnel: %s\n", note)
		}
	}
	p.appendix()
	return p.out.String()
}

func (p *printer) sentence(label string, words []string) {
	if len(words) > 0 {
		p.printf("\n%s: %s.\n", label, strings.Join(words, ", "))
	}
}

func link(heading string) string {
	return fmt.Sprintf("[%s](#%s)", heading, strings.ToLower(heading))
}
