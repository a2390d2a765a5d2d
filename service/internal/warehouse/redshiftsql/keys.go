package redshiftsql

import "github.com/runnel-io/runnel/internal/lib/lists"

// PrimaryKey returns the columns of the primary key that a script's CREATE TABLE declares for a table, or nil.
func PrimaryKey(script, table string) []string {
	statements, _ := Split(script)
	for _, src := range statements {
		s, err := src.Parse()
		if err != nil || !s.match(0, "create", "table") {
			continue
		}
		body := s.afterName(s.skip(2, "if", "not", "exists"))
		if s.name(body-1) != table || !s.is(body, "(") {
			continue
		}
		for _, element := range s.list(s.inside(body)) {
			switch at := s.find(element, "primary"); {
			case s.match(at, "primary", "key", "("):
				return lists.Map(s.list(s.inside(at+2)), func(column span) string { return s.name(column.from) })
			case s.match(at, "primary", "key"):
				return []string{s.name(element.from)}
			}
		}
	}
	return nil
}
