package figures

import (
	"bufio"
	_ "embed"
	"fmt"
	"html"
	"io"
	"maps"
	"slices"
	"strings"
	"time"
)

//go:embed page.css
var pageStyle string

// WriteHTML writes a page with plots, which needs no other file.
func (r *Report) WriteHTML(w io.Writer) error {
	p := page{bufio.NewWriter(w)}
	p.head(r)
	if r.Search != nil {
		p.search(r)
	}
	if len(r.Verdicts) > 0 {
		p.add("<h2>Thresholds</h2>\n")
		p.table([]string{"threshold", "observed", "result"}, r.verdictRows())
	}
	if r.Checked != nil {
		p.checked(r.Checked, r.ruledOut())
	}
	for _, f := range r.flows() {
		p.add("<h2>%s</h2>\n", f.name)
		for _, warning := range f.warnings() {
			p.add("<p class=\"bad\">%s</p>\n", warning)
		}
		p.figures(f.figures())
		p.add("<p>Latency is %s.</p>\n", f.latency)
		for _, l := range []plot{f.throughput(), f.rejectedCalls(), f.lags(), f.latencies(), f.percentiles()} {
			p.plot(l)
		}
		p.heat(f.heatMap())
	}
	if len(r.Totals) > 0 {
		p.add("<h2>Totals</h2>\n")
		p.figures(r.totals())
	}
	p.add("</html>\n")
	return p.Flush()
}

// page is written without html/template: a program that holds a template keeps every exported
// method of every type it has, 9 MiB of them in runnel.
type page struct{ *bufio.Writer }

// add writes markup, in which texts are escaped. Flush tells of errors.
func (p page) add(markup string, values ...any) {
	for i, v := range values {
		if text, ok := v.(string); ok {
			values[i] = html.EscapeString(text)
		}
	}
	_, _ = fmt.Fprintf(p, markup, values...)
}

func (p page) head(r *Report) {
	p.add("<!doctype html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n<meta name=\"viewport\" content=\"width=device-width\">\n<title>runnel bench %s</title>\n", r.Load)
	_, _ = p.WriteString("<style>\n" + pageStyle + "</style>\n")
	p.add("<h1>runnel bench %s</h1>\n<p>%s UTC, %s", r.Load, r.Began.UTC().Format(time.DateTime), Took(time.Duration(r.Seconds*float64(time.Second))))
	p.add("%s</p>\n<dl class=\"setup\">", r.circumstances())
	for _, s := range r.Setup {
		p.add("<div><dt>%s</dt><dd>%s</dd></div>", s.Name, s.Value)
	}
	p.add("</dl>\n")
}

func (p page) checked(c *Checked, ruledOut string) {
	p.add("<h2>Checked</h2>\n<p>%d records acknowledged, %d rejected, %d with unknown outcome; %d read.</p>\n", c.Acknowledged, c.Refused, c.Unknown, c.Served)
	for _, kind := range slices.Sorted(maps.Keys(c.Broken)) {
		p.add("<p class=\"bad\">%d %s</p>", c.Broken[kind], kind)
	}
	if len(c.Broken) == 0 {
		p.add("<p>No record was %s.</p>", ruledOut)
	}
	p.add("\n")
	for _, e := range c.Examples {
		p.add("<p>%s</p>", e)
	}
	p.add("\n")
}

func (p page) figures(all []figure) {
	p.add("<dl>")
	for _, g := range all {
		p.add("<div><dt>%s</dt><dd>%s</dd></div>", g.name, g.text)
	}
	p.add("</dl>\n")
}

func (p page) search(r *Report) {
	p.add("<h2>Search</h2>\n")
	for _, sentence := range r.Search.conclusions() {
		p.add("<p class=\"answer\">%s</p>\n", sentence)
	}
	p.plot(r.searchPlot("put", func(s *Step) *Summary { return &s.Put }))
	p.plot(r.searchPlot("read", func(s *Step) *Summary { return s.Read }))
	rows := r.Search.table()
	p.table(rows[0], rows[1:])
}

func (p page) table(header []string, rows [][]string) {
	p.add("<div class=\"scroll\"><table>\n<tr>")
	for _, text := range header {
		p.add("<th>%s</th>", text)
	}
	for _, row := range rows {
		p.add("</tr>\n<tr>")
		for _, text := range row {
			if strings.HasPrefix(text, result(false)) {
				p.add("<td class=\"bad\">%s</td>", text)
			} else {
				p.add("<td>%s</td>", text)
			}
		}
	}
	p.add("</tr>\n</table></div>\n")
}

// plot draws a plot, unless it has no lines.
func (p page) plot(l plot) {
	if len(l.Lines) == 0 {
		return
	}
	p.add("<h3>%s</h3>\n", l.Title)
	if len(l.Lines) > 1 {
		p.add("<p class=\"key\">")
		for i, line := range l.Lines {
			p.add("<span class=\"k%d\">%s</span>", i, line.Name)
		}
		if len(l.Dots) > 0 {
			p.add("<span class=\"bad\">○ failed step</span>")
		}
		p.add("</p>")
	}
	p.add("\n<svg viewBox=\"0 0 680 214\" role=\"img\" aria-label=\"%s\">\n", l.Title)
	for _, y := range l.Y {
		p.add("<line class=\"grid\" x1=\"64\" x2=\"664\" y1=\"%[1]v\" y2=\"%[1]v\"/><text x=\"58\" y=\"%[1]v\" dy=\"4\" text-anchor=\"end\">%[2]s</text>\n", y.At, y.Text)
	}
	for _, x := range l.X {
		p.add("<text x=\"%v\" y=\"210\" text-anchor=\"middle\">%s</text>\n", x.At, x.Text)
	}
	for i, line := range l.Lines {
		p.add("<path class=\"l%d\" d=\"%s\"/>\n", i, line.Path)
	}
	p.marks(l)
	p.add("</svg>\n")
}

func (p page) marks(l plot) {
	for _, y := range l.Limits {
		p.add("<line class=\"limit\" x1=\"64\" x2=\"664\" y1=\"%[1]v\" y2=\"%[1]v\"/><text x=\"68\" y=\"%[1]v\" dy=\"-3\">%[2]s</text>\n", y.At, y.Text)
	}
	if x := l.Found; x != nil {
		p.add("<line class=\"limit\" x1=\"%[1]v\" x2=\"%[1]v\" y1=\"12\" y2=\"192\"/><text x=\"%[1]v\" y=\"8\" text-anchor=\"middle\">%[2]s</text>\n", x.At, x.Text)
	}
	for _, d := range l.Dots {
		p.add("<circle class=\"%s\" cx=\"%v\" cy=\"%v\" r=\"3\"><title>%s</title></circle>\n", d.Class, d.X, d.Y, d.Text)
	}
}

func (p page) heat(h heatMap) {
	if len(h.Cells) > 0 {
		p.add("<h3>Load by shard</h3>\n<svg viewBox=\"0 -2 680 %v\" style=\"margin-bottom: 1.6em\" role=\"img\" aria-label=\"Load by shard\">\n", h.Height)
		for _, row := range h.Rows {
			p.add("<text x=\"58\" y=\"%v\" text-anchor=\"end\">%s</text>\n", row.At, row.Text)
		}
		for _, c := range h.Cells {
			p.add("<rect x=\"%v\" y=\"%v\" width=\"%v\" height=\"%v\" opacity=\"%v\"><title>%s</title></rect>\n", c.X, c.Y, c.W, c.H, c.Heat, c.Text)
		}
		p.add("</svg>")
	}
	p.add("\n")
}
