package results

import (
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/runnel-io/runnel/bench/figures"
)

// Growth is what becomes of some figures while one thing grows.
type Growth struct {
	Scenario string
	What     string   // that grows: "shards"
	sizes    []string // of it
	Columns  []Column
}

// Column is one figure, for each of the sizes.
type Column struct {
	Name   string
	Text   func(float64) string
	Plot   bool
	Values []float64
}

// Add notes the figures of one size, in the order of the columns.
func (g *Growth) Add(size string, values ...float64) {
	g.sizes = append(g.sizes, size)
	for i, v := range values {
		g.Columns[i].Values = append(g.Columns[i].Values, v)
	}
}

// rows are the table, with its header.
func (g *Growth) rows() [][]string {
	rows := [][]string{{g.What}}
	for _, c := range g.Columns {
		rows[0] = append(rows[0], c.Name)
	}
	for i, size := range g.sizes {
		row := []string{size}
		for _, c := range g.Columns {
			row = append(row, c.Text(c.Values[i]))
		}
		rows = append(rows, row)
	}
	return rows
}

func (g *Growth) writeText(w io.Writer) error {
	fmt.Fprintf(w, "\n%s\n", g.Scenario)
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	for _, row := range g.rows() {
		fmt.Fprintln(t, strings.Join(row, "\t"))
	}
	return t.Flush()
}

// writeMarkdown writes the table and a plot of each column that has one.
func (g *Growth) writeMarkdown(b *strings.Builder) {
	for i, row := range g.rows() {
		fmt.Fprintf(b, "| %s |\n", strings.Join(row, " | "))
		if i == 0 {
			fmt.Fprintf(b, "|%s\n", strings.Repeat("---|", len(row)))
		}
	}
	for _, c := range g.Columns {
		if c.Plot {
			b.WriteString("\n" + g.mermaid(c))
		}
	}
}

func (g *Growth) mermaid(c Column) string {
	sizes, values, most := make([]string, len(g.sizes)), make([]string, len(c.Values)), 0.0
	for i, v := range c.Values {
		sizes[i] = strconv.Quote(g.sizes[i])
		values[i] = strconv.FormatFloat(v, 'g', 3, 64)
		if v >= 1000 {
			values[i] = strconv.FormatFloat(v, 'f', 0, 64)
		}
		most = max(most, v)
	}
	return fmt.Sprintf("```mermaid\nxychart-beta\n    title %q\n    x-axis %q [%s]\n    y-axis %q 0 --> %v\n    line [%s]\n```\n",
		c.Name+", by "+g.What, g.What, strings.Join(sizes, ", "), c.Name, above(most), strings.Join(values, ", "))
}

// above is a round number that is not less than v.
func above(v float64) float64 {
	if v <= 0 {
		return 1
	}
	unit := math.Pow(10, math.Floor(math.Log10(v)))
	for _, n := range []float64{1, 1.5, 2, 3, 5, 8} {
		if n*unit >= v {
			return n * unit
		}
	}
	return 10 * unit
}

func Plain(v float64) string {
	if v >= 100 {
		return figures.Grouped(v)
	}
	return strconv.FormatFloat(v, 'g', 3, 64)
}
