package figures

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"text/tabwriter"
)

// Compare writes the figures of two reports beside each other, and the ratio of b to a. It shows
// every setting, figure and verdict that either report has.
func Compare(w io.Writer, a, b *Report) error {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "FIGURE\tA\tB\tB / A")
	for _, p := range pairs(a.settings(), b.settings()) {
		if p.a.text != p.b.text {
			fmt.Fprintf(t, "%s\t%s\t%s\t\n", p.name, cmp.Or(p.a.text, unset), cmp.Or(p.b.text, unset))
		}
	}
	for _, p := range pairs(a.allFigures(), b.allFigures()) {
		ratio := "-"
		if p.a.value != 0 && p.b.text != "" {
			ratio = fmt.Sprintf("%.2f", p.b.value/p.a.value)
		}
		fmt.Fprintf(t, "%s\t%s\t%s\t%s\n", p.name, cmp.Or(p.a.text, "-"), cmp.Or(p.b.text, "-"), ratio)
	}
	for i, r := range []*Report{a, b} {
		for _, f := range r.flows() {
			for _, warning := range f.warnings() {
				fmt.Fprintf(t, "%c, %s: %s\n", 'A'+i, f.name, warning)
			}
		}
	}
	return t.Flush()
}

// unset stands for a setting that a run left at its default.
const unset = "(default)"

// pair is a figure in two reports. The text of a missing one is empty.
type pair struct {
	name string
	a, b figure
}

// pairs matches figures by name. One that only b has follows its predecessor in b.
func pairs(a, b []figure) (all []pair) {
	for _, g := range a {
		all = append(all, pair{name: g.name, a: g})
	}
	next := 0
	for _, g := range b {
		i := slices.IndexFunc(all, func(p pair) bool { return p.name == g.name })
		if i < 0 {
			i, all = next, slices.Insert(all, next, pair{name: g.name})
		}
		all[i].b, next = g, i+1
	}
	return all
}

// settings returns the settings of the run and how it went, as figures without a value.
func (r *Report) settings() []figure {
	all := []figure{
		{name: "load", text: r.Load},
		{name: "processes", text: fmt.Sprint(r.Processes)},
		{name: "interrupted", text: map[bool]string{true: "yes", false: "no"}[r.Interrupted]},
	}
	for _, s := range r.Setup {
		all = append(all, figure{name: s.Name, text: s.Value})
	}
	return all
}

// allFigures returns the figures of every part of the report, named by their part.
func (r *Report) allFigures() (all []figure) {
	if s := r.Search; s != nil {
		all = append(all, figure{"search rate", s.Rate, Grouped(s.Rate)}, figure{name: "search limit", text: s.Limit})
		if s.Shards != nil && s.Shards.Needed > 0 {
			all = append(all, counted("search shards", int64(s.Shards.Needed)))
		}
	}
	for _, f := range r.flows() {
		for _, g := range f.figures() {
			g.name = f.name + " " + g.name
			all = append(all, g)
		}
	}
	all = append(all, r.totals()...)
	if r.Checked != nil {
		violations := 0
		for _, n := range r.Checked.Broken {
			violations += n
		}
		all = append(all, counted("violations", int64(violations)))
	}
	for _, v := range r.Verdicts {
		all = append(all, figure{name: "threshold " + v.Threshold, text: result(v.Passed)})
	}
	return all
}
