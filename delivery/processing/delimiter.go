package processing

import (
	"context"
	"strings"

	"github.com/runnel-io/runnel/delivery/destination"
)

// escapes are how delimiters are commonly written: a request has a backslash and a letter.
var escapes = strings.NewReplacer(`\\`, `\`, `\n`, "\n", `\r`, "\r", `\t`, "\t")

// appendDelimiter ends every record with the same text.
func appendDelimiter(c *Config, _ *Surroundings) (destination.Stage, error) {
	delimiter := escapes.Replace(c.value("Delimiter", "\n"))
	// AWS appends a line feed whatever the parameter says, so working templates also spell it
	// in base64, or escaped once too often.
	if delimiter == "Cg==" || delimiter == `\n` {
		delimiter = "\n"
	}
	return change("", func(_ context.Context, r *destination.Record) error {
		r.Data = append(r.Data[:len(r.Data):len(r.Data)], delimiter...)
		return nil
	}), nil
}
