package redshiftsql

import (
	"errors"
	"maps"
	"slices"
)

// CheckReadOnly returns an error unless a script is one query. What its functions do is known only to the database.
func CheckReadOnly(script string) error {
	all, err := Split(script)
	if err != nil {
		return err
	}
	s, err := all[0].Parse()
	if err == nil && (len(all) > 1 || !s.IsQuery()) {
		return errors.New("a chart or read-only request must be one statement that only reads, such as SELECT")
	}
	return err
}

// IsQuery reports whether the statement only reads, apart from what the functions of Calls do.
func (s *Statement) IsQuery() bool {
	for i := range s.tokens {
		writes := s.is(i, "into") && !s.is(i-1, ".", "as") || s.is(i, "update", "delete") && s.is(i-1, "(", ")") && s.name(i+1) != ""
		escapedName := s.match(i, "u", "&") && s.token(i+2).kind == kindQuotedName // Calls cannot read it
		if writes || escapedName {
			return false
		}
	}
	return s.is(0, "select", "with", "values", "table", "show", "(")
}

// Calls returns every name that may be a call of a function. PostgreSQL also reads x.f as f(x).
func (s *Statement) Calls() []string {
	names := map[string]bool{}
	for i := range s.tokens {
		if name := s.name(i); name != "" && (s.is(i+1, "(") || s.is(i-1, ".")) {
			names[name] = true
		}
	}
	return slices.Sorted(maps.Keys(names))
}
