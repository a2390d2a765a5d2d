// Package sqltext prints the rows and errors of SQL, and reads and writes schema files.
package sqltext

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/rivo/uniseg"

	"github.com/runnel-io/runnel/internal/lib/termsafe"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

const (
	// A table's columns start wide enough for most later values, because printed rows cannot move.
	minWidth = 8
	// maxWidth keeps one long value from widening all later rows. Values are never cut.
	maxWidth = 48
)

// Printer prints the rows of one stream as they arrive.
type Printer struct {
	w       io.Writer
	format  string
	columns []*runnelv1.SqlColumn
	numeric []bool
	rowtime bool // the first column is ROWTIME, which is not among a row's values
	widths  []int
	started bool
	buf     bytes.Buffer
}

// NewPrinter returns a Printer for the format "table", "json", "csv" or SafeCSV. With rowtime, a
// table begins with that column unless the stream has it.
func NewPrinter(w io.Writer, format string, columns []*runnelv1.SqlColumn, rowtime bool) *Printer {
	selected := slices.ContainsFunc(columns, func(c *runnelv1.SqlColumn) bool { return c.GetName() == "ROWTIME" })
	p := &Printer{w: w, format: format, columns: columns, rowtime: rowtime && format == "table" && !selected}
	if p.rowtime {
		p.columns = append([]*runnelv1.SqlColumn{{Name: "ROWTIME", Type: "TIMESTAMP"}}, columns...)
	}
	for _, c := range p.columns {
		kind, _, _ := strings.Cut(c.GetType(), "(")
		p.numeric = append(p.numeric, slices.Contains([]string{"TINYINT", "SMALLINT", "INTEGER", "BIGINT", "DECIMAL", "REAL", "FLOAT", "DOUBLE"}, kind))
		p.widths = append(p.widths, max(minWidth, uniseg.StringWidth(termsafe.Line(c.GetName()))))
	}
	return p
}

// Print prints rows, preceded by the header in the first call.
func (p *Printer) Print(rows []*runnelv1.SqlRow) error {
	var lines [][]*string // nil is NULL
	if !p.started && p.format != "json" {
		var header []*string
		for _, c := range p.columns {
			header = append(header, &c.Name)
		}
		lines = append(lines, header)
	}
	p.started = true
	for _, row := range rows {
		cells := p.cells(row)
		if len(cells) != len(p.columns) {
			return fmt.Errorf("invalid server response: a row has %d values for %d columns", len(cells), len(p.columns))
		}
		lines = append(lines, cells)
	}
	p.buf.Reset()
	switch p.format {
	case "json":
		p.json(lines)
	case "csv", SafeCSV:
		p.csv(lines)
	default:
		p.table(lines)
	}
	_, err := p.w.Write(p.buf.Bytes())
	return err
}

func (p *Printer) cells(row *runnelv1.SqlRow) []*string {
	cells := make([]*string, 0, len(p.columns))
	if p.rowtime {
		cells = append(cells, new(time.UnixMilli(row.GetRowtimeMs()).UTC().Format("2006-01-02 15:04:05.000")))
	}
	nulls := row.GetNulls()
	for i := range row.GetValues() {
		if len(nulls) > 0 && int(nulls[0]) == i {
			cells, nulls = append(cells, nil), nulls[1:]
		} else {
			cells = append(cells, &row.Values[i])
		}
	}
	return cells
}

func (p *Printer) json(lines [][]*string) {
	encoder := json.NewEncoder(&p.buf)
	encoder.SetEscapeHTML(false)
	quote := func(text *string) {
		_ = encoder.Encode(text) // a string always encodes
		p.buf.Truncate(p.buf.Len() - len("\n"))
	}
	for _, cells := range lines {
		p.buf.WriteByte('{')
		for i, cell := range cells {
			if i > 0 {
				p.buf.WriteByte(',')
			}
			quote(&p.columns[i].Name)
			p.buf.WriteByte(':')
			// JSON has no NaN or Infinity, so those become strings.
			kind := p.columns[i].GetType()
			if bare := p.numeric[i] || kind == "BOOLEAN" || kind == "JSON"; cell == nil || !bare || json.Compact(&p.buf, []byte(*cell)) != nil {
				quote(cell)
			}
		}
		p.buf.WriteString("}\n")
	}
}

// csv writes NULL as an empty field and empty text as "", which encoding/csv cannot distinguish.
func (p *Printer) csv(lines [][]*string) {
	for _, cells := range lines {
		for i, cell := range cells {
			if i > 0 {
				p.buf.WriteByte(',')
			}
			switch {
			case cell == nil:
			case p.format == SafeCSV:
				p.buf.WriteString(safeCell(*cell))
			case *cell == "" || strings.ContainsAny(*cell, ",\"\r\n"):
				p.buf.WriteString(Quote(*cell))
			default:
				p.buf.WriteString(*cell)
			}
		}
		p.buf.WriteByte('\n')
	}
}

func (p *Printer) table(lines [][]*string) {
	for _, cells := range lines {
		for i, cell := range cells {
			text := "NULL"
			if cell != nil {
				text = termsafe.Line(*cell)
			}
			cells[i] = &text
			p.widths[i] = max(p.widths[i], min(maxWidth, uniseg.StringWidth(text)))
		}
	}
	for _, cells := range lines {
		for i, cell := range cells {
			if i > 0 {
				p.buf.WriteString("  ")
			}
			switch padding := strings.Repeat(" ", max(0, p.widths[i]-uniseg.StringWidth(*cell))); {
			case p.numeric[i]:
				p.buf.WriteString(padding + *cell)
			case i < len(cells)-1:
				p.buf.WriteString(*cell + padding)
			default:
				p.buf.WriteString(*cell)
			}
		}
		p.buf.WriteByte('\n')
	}
}

// Quote returns text as a quoted SQL identifier or CSV field.
func Quote(text string) string { return `"` + strings.ReplaceAll(text, `"`, `""`) + `"` }

// Rejection describes a row of error_stream in one line.
func Rejection(columns []*runnelv1.SqlColumn, row *runnelv1.SqlRow) string {
	field := map[string]string{}
	for i, v := range row.GetValues()[:min(len(columns), len(row.GetValues()))] {
		field[columns[i].GetName()] = v
	}
	data, _ := hex.DecodeString(field["DATA_ROW"]) // a partial result is still worth showing
	return termsafe.Line(fmt.Sprintf("%s: %.300s; in %.200s", field["ERROR_NAME"], field["MESSAGE"], data))
}
