// Package redshiftsql splits Redshift scripts into statements and translates them for PostgreSQL.
//
// It has no grammar. It edits the tokens of the constructs that docs/services/query/warehouse.md lists, and keeps all other
// text as it is. Its errors quote no string, because a string may hold credentials.
package redshiftsql

import (
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"
)

const (
	maxScriptBytes     = 1 << 20
	maxStatements      = 50_000
	maxTokens          = 400_000 // of a statement
	maxDepth           = 200     // of brackets, and of aliases that refer to aliases
	maxTranslatedBytes = 2 << 20
)

// Source is the text of one statement, without its semicolon.
type Source struct {
	Text string
	Line int // of its first token in the script, from 1
}

// Split returns the statements of a script. It fails if there is none.
func Split(script string) ([]Source, error) {
	switch {
	case len(script) > maxScriptBytes:
		return nil, fmt.Errorf("the script is larger than %d MiB; split it, or load its data with COPY", maxScriptBytes>>20)
	case !utf8.ValidString(script) || strings.ContainsRune(script, 0):
		return nil, errors.New("the script must be UTF-8 without NUL characters")
	}
	var all []Source
	for rest, line := strings.TrimPrefix(script, "\ufeff"), 1; rest != ""; {
		start, end, next, err := firstStatement(rest)
		line += strings.Count(rest[:start], "\n")
		switch {
		case err != nil && strings.Contains(script, `\'`):
			return nil, fmt.Errorf("line %d: %w. Note: %s", line, err, backslashWarning)
		case err != nil:
			return nil, fmt.Errorf("line %d: %w", line, err)
		case start < end && len(all) == maxStatements:
			return nil, fmt.Errorf("the script has more than %d statements; split it", maxStatements)
		case start < end:
			all = append(all, Source{rest[start:end], line})
		}
		rest, line = rest[next:], line+strings.Count(rest[start:next], "\n")
	}
	if len(all) == 0 {
		return nil, errors.New("the script contains no statement")
	}
	return all, nil
}

// firstStatement returns the offsets of the first statement and of what follows it. Semicolons in brackets
// (CREATE RULE) and between BEGIN ATOMIC and END belong to the statement.
func firstStatement(sql string) (start, end, next int, err error) {
	var first, previous string
	for brackets, blocks := 0, 0; ; {
		t, err := scan(sql, end)
		if end == 0 {
			start = int(t.start)
		}
		if err != nil {
			return start, 0, 0, err
		}
		text := lowerASCII(sql[t.start:t.end])
		if end == 0 {
			first = text
		}
		switch {
		case t.kind == kindEnd, text == ";" && brackets <= 0 && blocks == 0:
			return start, end, int(t.end), nil
		case text == "(":
			brackets++
		case text == ")":
			brackets--
		case first == "create" && previous == "begin" && text == "atomic", blocks > 0 && text == "case":
			blocks++
		case blocks > 0 && text == "end":
			blocks--
		}
		previous, end = text, int(t.end)
	}
}
