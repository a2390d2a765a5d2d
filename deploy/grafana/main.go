// Command grafana writes the dashboards of Runnel: `go run ./deploy/grafana` after a change
// of a board. They are committed, so that Grafana can be given them as they are, and a test
// keeps them current.
package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	"github.com/grafana/grafana-foundation-sdk/go/common"
	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
	"github.com/grafana/grafana-foundation-sdk/go/prometheus"
	"github.com/grafana/grafana-foundation-sdk/go/timeseries"
	"github.com/grafana/grafana-foundation-sdk/go/units"
)

// A board is a dashboard: rows of graphs under one name.
type board struct {
	uid, title string
	rows       []row
}

type row struct {
	title  string
	graphs []graph
}

// A graph shows expressions over time. Advice says what to do when it looks bad.
type graph struct {
	title, unit, advice string
	lines               []line
}

type line struct{ expr, legend string }

var boards = []board{cluster, streams, deliveries, consumers, applications}

func main() {
	for _, b := range boards {
		text, err := b.render()
		if err == nil {
			err = os.WriteFile(filepath.Join("deploy", "grafana", b.uid+".json"), text, 0o600)
		}
		if err != nil {
			fmt.Fprintln(os.Stderr, "cannot write the dashboards (run this from the repository root):", err)
			os.Exit(1)
		}
	}
}

const (
	columns = 24 // of Grafana's grid
	height  = 8
	source  = "source" // the variable that chooses the Prometheus
)

func (b board) render() ([]byte, error) {
	//nolint:staticcheck // the Grafana of deploy/compose takes no newer kind from files
	d := dashboard.NewDashboardBuilder(b.title).Uid(b.uid).Tags([]string{"runnel"}).Refresh("10s").Time("now-1h", "now").
		WithVariable(dashboard.NewDatasourceVariableBuilder(source).Label("Prometheus").Type("prometheus"))
	id := uint32(0)
	next := func() uint32 { id++; return id }
	for _, r := range b.rows {
		d.WithRow(dashboard.NewRowBuilder(r.title).Id(next()))
		for _, g := range r.graphs {
			d.WithPanel(g.panel().Id(next()).Height(height).Span(uint32(columns / len(r.graphs))))
		}
	}
	built, err := d.Build()
	if err != nil {
		return nil, err
	}
	built.SchemaVersion = 39 // older versions of Grafana know it, too
	text, err := json.MarshalIndent(built, "", " ")
	return append(text, '\n'), err
}

func (g graph) panel() *timeseries.PanelBuilder {
	kind, chosen := "prometheus", "${"+source+"}"
	from := common.DataSourceRef{Type: &kind, Uid: &chosen}
	softMax := 1.0 // else the axis of what is zero ends at 100
	if g.unit == units.Seconds {
		softMax = 0.01
	}
	p := timeseries.NewPanelBuilder().Title(g.title).Description(g.advice).Datasource(from).Unit(g.unit).Min(0).AxisSoftMax(softMax).
		Tooltip(common.NewVizTooltipOptionsBuilder().Mode(common.TooltipDisplayModeMulti).Sort(common.SortOrderDescending)).
		Legend(common.NewVizLegendOptionsBuilder().ShowLegend(true).DisplayMode(common.LegendDisplayModeList).Placement(common.LegendPlacementBottom))
	if g.unit == units.Short { // a number of things
		p.Decimals(0)
	}
	for i, l := range g.lines {
		p.WithTarget(prometheus.NewDataqueryBuilder().RefId(string(rune('A' + i))).Expr(l.expr).LegendFormat(l.legend).Datasource(from))
	}
	return p
}
