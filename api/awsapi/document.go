package awsapi

import (
	"fmt"
	"io"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi/internal/reference"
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
			reference.WriteMembers(&b, op.Input)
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
