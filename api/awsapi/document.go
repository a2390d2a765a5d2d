package awsapi

import (
	"io"

	"github.com/runnel-io/runnel/api/awsapi/internal/reference"
)

// WriteDocument writes the API reference of s as Markdown: each operation's request, errors and notes.
func WriteDocument(w io.Writer, title string, s Service) error {
	operations := make([]reference.Operation, len(s.Operations))
	for i, op := range s.Operations {
		operations[i] = reference.Operation{
			Name: op.Name, Doc: op.Doc, Route: op.Route, Input: op.Input, Errors: op.Errors, Exceptions: op.Exceptions, Notes: op.Notes,
		}
	}
	_, err := io.WriteString(w, reference.Page(title, s.Target, operations))
	return err
}
