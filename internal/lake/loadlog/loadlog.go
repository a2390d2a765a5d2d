// Package loadlog writes to a warehouse's stl_load_commits and stl_load_errors, for COPY statements and for delivery
// streams. service/internal/warehouse creates the tables; docs/internals/formats/warehouse.md describes them.
package loadlog

import (
	"context"
	"encoding/json"
	"errors"
	"regexp"
	"strings"
	"unicode"

	"github.com/jackc/pgx/v5/pgconn"
)

// maxTextBytes is the width of Redshift's raw_line.
const maxTextBytes = 1024

// Commit is a file that has been loaded.
type Commit struct {
	File   string `json:"filename"`
	Lines  int64  `json:"lines_scanned"`
	Errors int    `json:"errors"`
}

// Error is a row that could not be loaded.
type Error struct {
	File   string `json:"filename"`
	Line   int64  `json:"line_number"`
	Column string `json:"colname"`
	Row    string `json:"raw_line"`
	Value  string `json:"raw_field_value"`
	Code   int    `json:"err_code"`
	Reason string `json:"err_reason"`
}

var (
	copyContext   = regexp.MustCompile(`(?s)COPY .*?, line \d+, column (.*?): "(.*)"$`)
	encoderColumn = regexp.MustCompile(`^column (.*?): `)
	// errorCodes maps SQLSTATEs to Redshift's load errors.
	errorCodes = map[string]int{"22001": 1204, "22007": 1206, "22008": 1206, "22P02": 1207, "22003": 1207, "23502": 1213, "22P04": 1214}
)

// NewError describes a row that the encoder or the database has rejected. It keeps no reference to the row.
func NewError(file string, line int64, row []byte, cause error) Error {
	const invalidLine, extraColumns = 1216, 1202
	e := Error{File: file, Line: line, Code: invalidLine, Reason: cause.Error()}
	if pg, ok := errors.AsType[*pgconn.PgError](cause); ok {
		e.Reason, e.Column = pg.Message, pg.ColumnName
		if m := copyContext.FindStringSubmatch(pg.Where); m != nil {
			e.Column, e.Value = m[1], clip(m[2])
		}
		if strings.HasPrefix(pg.Message, "extra data") {
			e.Code = extraColumns
		} else if code, ok := errorCodes[pg.Code]; ok {
			e.Code = code
		}
	} else if m := encoderColumn.FindStringSubmatch(e.Reason); m != nil {
		e.Column = m[1]
	}
	e.Row = strings.TrimRight(clip(string(row[:min(len(row), maxTextBytes)])), "\r\n")
	e.Column, e.Reason = clip(e.Column), clip(e.Reason)
	return e
}

// clip returns a short copy of text that PostgreSQL can store.
func clip(text string) string {
	return strings.Clone(strings.ReplaceAll(strings.ToValidUTF8(text[:min(len(text), maxTextBytes)], "?"), "\x00", "?"))
}

// Load identifies one COPY, or one batch of a delivery stream.
type Load struct {
	Schema string // of the log, quoted
	Table  string // the OID of the loaded table
	Query  string // the load's number; "" takes a new one for each call of Record
}

// findQuery trusts only a schema that belongs to the table's owner or to the user. The table's owner can run code in
// the load anyway, as a trigger.
const findQuery = `
SELECT pg_catalog.quote_ident(n.nspname), c.oid
FROM pg_catalog.pg_class c
JOIN pg_catalog.pg_roles r ON r.oid = c.relowner OR r.rolname = session_user
JOIN pg_catalog.pg_namespace n ON n.nspowner = r.oid AND n.nspname = ('runnel_' || r.rolname)::name
JOIN pg_catalog.pg_proc p ON p.pronamespace = n.oid AND p.proname = 'record_load'
WHERE c.oid = $1::regclass ORDER BY r.oid = c.relowner DESC LIMIT 1`

// Find returns a Load in the log of a table's owner, or else of the user. It returns nil if neither has a log.
func Find(ctx context.Context, c *pgconn.PgConn, table string) (load *Load, err error) {
	result := c.ExecParams(ctx, findQuery, [][]byte{[]byte(table)}, nil, nil, nil)
	if result.NextRow() && len(result.Values()) == 2 {
		load = &Load{Schema: string(result.Values()[0]), Table: string(result.Values()[1])}
	}
	_, err = result.Close()
	return load, err
}

// Record adds entries to the log, in the connection's transaction.
func (l *Load) Record(ctx context.Context, c *pgconn.PgConn, commits []Commit, rejected []Error) error {
	entries, err := json.Marshal(struct {
		Commits []Commit `json:"commits,omitempty"`
		Errors  []Error  `json:"errors,omitempty"`
	}{commits, rejected})
	if err != nil {
		return err
	}
	if c.ParameterStatus("server_encoding") != "UTF8" { // it may lack the very character that failed the row
		entries = []byte(strings.Map(func(r rune) rune {
			if r > unicode.MaxASCII {
				return '?'
			}
			return r
		}, string(entries)))
	}
	parameters := [][]byte{[]byte(l.Table), []byte(l.Query), entries}
	_, err = c.ExecParams(ctx, "SELECT "+l.Schema+".record_load($1, nullif($2, '')::bigint, $3)", parameters, nil, nil, nil).Close()
	return err
}
