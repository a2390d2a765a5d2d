package rewrite

import (
	"fmt"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/internal/lake/trinoclient"
)

// maxCorrections limits how often a statement is analysed again.
const maxCorrections = 32

// Corrections holds what Trino's errors have shown about the types in a statement. Where the right text depends on a
// type, the rewriter guesses, and numbers the guess in a comment.
type Corrections struct{ wrong []int }

func (c *Corrections) isWrong(guess int) bool { return slices.Contains(c.wrong, guess) }

// Correct reports whether an error was caused by a wrong guess, and if so avoids that in the next rewrite.
func (c *Corrections) Correct(t *Text, e *trinoclient.Error) bool {
	marker := map[string]string{"FUNCTION_NOT_FOUND": "transform/*%d*/", "MISMATCHED_COLUMN_ALIASES": "UNNEST/*%d*/"}[e.ErrorName]
	if strings.Contains(e.Message, "(double, integer) for function truncate") {
		marker = "truncate/*%d*/"
	}
	var id int
	_, err := fmt.Sscanf(t.SQL[t.offset(e.ErrorLocation.LineNumber, e.ErrorLocation.ColumnNumber):], marker, &id)
	if err != nil || c.isWrong(id) || len(c.wrong) == maxCorrections {
		return false
	}
	c.wrong = append(c.wrong, id)
	return true
}
