// Package results collects benchmark figures and prints them as text or Markdown.
package results

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
)

// figure is one row of the table.
type figure struct {
	scenario string
	what     string
	goal     string // "" if there is none
	measured string
	met      bool
}

func (f figure) verdict() string {
	switch {
	case f.goal == "":
		return ""
	case f.met:
		return "yes"
	}
	return "no"
}

// Report collects figures.
type Report struct {
	figures []figure
	Growths []*Growth
}

func (r *Report) AtLeast(scenario, what string, goal, measured float64, text func(float64) string) {
	r.figures = append(r.figures, figure{scenario, what, "≥ " + text(goal), text(measured), measured >= goal})
}

func (r *Report) Below(scenario, what string, goal, measured float64, text func(float64) string) {
	r.figures = append(r.figures, figure{scenario, what, "< " + text(goal), text(measured), measured < goal})
}

func (r *Report) AtMost(scenario, what string, goal, measured float64, text func(float64) string) {
	r.figures = append(r.figures, figure{scenario, what, "≤ " + text(goal), text(measured), measured <= goal})
}

// Note is a figure without a goal.
func (r *Report) Note(scenario, what, measured string) {
	r.figures = append(r.figures, figure{scenario: scenario, what: what, measured: measured})
}

// Missed is how many goals were not met.
func (r *Report) Missed() int {
	n := 0
	for _, f := range r.figures {
		if f.goal != "" && !f.met {
			n++
		}
	}
	return n
}

var header = []string{"Scenario", "Measurement", "Target", "Result", "Met"}

func (f figure) cells() []string {
	return []string{f.scenario, f.what, f.goal, f.measured, f.verdict()}
}

// Text prints the table for a terminal.
func (r *Report) Text(w io.Writer) error {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, strings.Join(header, "\t"))
	for _, f := range r.figures {
		fmt.Fprintln(t, strings.Join(f.cells(), "\t"))
	}
	if err := t.Flush(); err != nil {
		return err
	}
	for _, g := range r.Growths {
		if err := g.writeText(w); err != nil {
			return err
		}
	}
	return nil
}

// Markdown writes the machine, the results and the growth tables with their plots.
// It is meant for the manual, so it leaves out the targets.
func (r *Report) Markdown(w io.Writer, machine fmt.Stringer) error {
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n\n| Scenario | Measurement | Result |\n|---|---|---|\n", machine)
	for _, f := range r.figures {
		fmt.Fprintf(&b, "| %s | %s | %s |\n", f.scenario, f.what, f.measured)
	}
	for _, g := range r.Growths {
		fmt.Fprintf(&b, "\n%s:\n\n", g.Scenario)
		g.writeMarkdown(&b)
	}
	_, err := io.WriteString(w, b.String())
	return err
}
