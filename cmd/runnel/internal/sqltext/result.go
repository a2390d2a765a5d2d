package sqltext

import (
	"errors"
	"io"
	"strings"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

// PrintResult prints the result of a batch query as it arrives, and returns its summary.
func PrintResult(w io.Writer, format string, receive func() (*runnelv1.RunQueryResponse, error)) (*runnelv1.QuerySummary, error) {
	var printer *Printer
	var summary *runnelv1.QuerySummary
	for {
		part, err := receive()
		if errors.Is(err, io.EOF) && summary != nil {
			return summary, nil
		}
		if err != nil {
			return nil, err
		}
		if len(part.GetColumns()) > 0 {
			printer = NewPrinter(w, format, columnsOf(part.GetColumns()), false)
		}
		// The header waits for the first rows, which decide the widths.
		if summary = part.GetSummary(); printer == nil || len(part.GetRows()) == 0 && summary == nil {
			continue
		}
		rows := make([]*runnelv1.SqlRow, len(part.GetRows()))
		for i, row := range part.GetRows() {
			rows[i] = &runnelv1.SqlRow{Values: row.GetValues(), Nulls: row.GetNulls()}
		}
		if err := printer.Print(rows); err != nil {
			return nil, err
		}
	}
}

func columnsOf(result []*runnelv1.QueryColumn) (columns []*runnelv1.SqlColumn) {
	for _, c := range result {
		columns = append(columns, &runnelv1.SqlColumn{Name: c.GetName(), Type: strings.ToUpper(c.GetType())})
	}
	return columns
}
