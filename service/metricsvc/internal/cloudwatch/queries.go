package cloudwatch

import (
	"cmp"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/metricsvc/internal/metricmath"
	"github.com/runnel-io/runnel/service/metricsvc/internal/series"
	"github.com/runnel-io/runnel/stream"
)

// queryShape is the element of GetMetricData's MetricDataQueries and of an alarm's Metrics.
func queryShape() *shape.Shape {
	id := shapes.Text(1, 255)
	id.Pattern = shape.Regexp("[a-z][a-zA-Z0-9_]*", "m1", "M1")
	return shapes.Structure("MetricDataQuery",
		shapes.Required("Id", id, "unique within the request"),
		shapes.Optional("MetricStat", shapes.Structure("MetricStat",
			shapes.Required("Metric", shapes.Structure("Metric", namespaceMember, nameMember, dimensionsMember), "the metric"),
			periodMember,
			shapes.Required("Stat", shortName, strings.Join(series.Statistics, ", ")),
			unitMember,
		), "a statistic of a metric"),
		shapes.Optional("Expression", shapes.Text(1, 2048), "[metric math](../metric-math.md), instead of MetricStat"),
		shapes.Optional("Label", shapes.Text(0, 2048), "returned as it is; the default is the metric's name, or the Id"),
		shapes.Optional("ReturnData", boolean, "false omits the result"),
		shapes.Optional("Period", positive, "of an Expression; the default is that of its metrics"),
		shapes.Optional("AccountId", shortName, "must be the caller's account"),
	)
}

// readQueries validates each query of a list on its own.
func readQueries(realm stream.Realm, in shape.Struct, member string) (queries []metricmath.Query, err error) {
	for _, one := range in.List(member) {
		q := metricmath.Query{
			ID: one.Text("Id"), Expression: one.Text("Expression"), Label: one.Text("Label"), Account: one.Text("AccountId"),
			Hidden: one.Has("ReturnData") && !one.Bool("ReturnData"),
		}
		switch stat := one.Inner("MetricStat"); {
		case one.Has("MetricStat") && q.Expression != "":
			err = errorf(codeValue, "The query %q has both a MetricStat and an Expression.", q.ID)
		case one.Has("MetricStat"):
			q.Selector, err = readSelector(realm, stat.Inner("Metric"), stat, "Stat")
		case q.Expression == "":
			err = errorf(codeMissing, "The query %q needs a MetricStat or an Expression.", q.ID)
		default:
			q.PeriodSeconds = one.Int("Period", 0)
			err = checkPeriod(q.PeriodSeconds)
		}
		if err := cmp.Or(err, checkAccount(realm, one, "AccountId")); err != nil {
			return nil, err
		}
		queries = append(queries, q)
	}
	return queries, nil
}

// readSelector combines the metric that names identifies with the statistic, Period and Unit of stat.
func readSelector(realm stream.Realm, names, stat shape.Struct, statisticMember string) (series.Selector, error) {
	s := series.Selector{
		Namespace: names.Text("Namespace"), MetricName: names.Text("MetricName"), Dimensions: dimensionsOf(names),
		Statistic: stat.Text(statisticMember), Unit: stat.Text("Unit"), PeriodSeconds: stat.Int("Period", 0),
	}
	_, err := idOf(realm, s.Namespace, names)
	return s, cmp.Or(err, checkPeriod(s.PeriodSeconds), checkStatistic(s.Statistic))
}

func writeQuery(o shape.Out, q metricmath.Query) {
	o.Text("Id", q.ID)
	shapes.WriteText(o, "Label", q.Label)
	shapes.WriteText(o, "AccountId", q.Account)
	shapes.WriteText(o, "Expression", q.Expression)
	o.Bool("ReturnData", !q.Hidden)
	if q.Expression == "" {
		o.Struct("MetricStat", func(o shape.Out) {
			o.Struct("Metric", func(o shape.Out) { writeMetric(o, q.Metric(stream.Realm{})) })
			writeStatistic(o, q.Selector, "Stat")
		})
	} else if q.PeriodSeconds != 0 {
		o.Int("Period", q.PeriodSeconds)
	}
}

func writeMetric(o shape.Out, m series.Metric) {
	o.Text("Namespace", m.Namespace)
	o.Text("MetricName", m.Name)
	shapes.WriteList(o, "Dimensions", m.Dimensions, func(o shape.Out, d series.Dimension) {
		o.Text("Name", d.Name)
		o.Text("Value", d.Value)
	})
}

func writeStatistic(o shape.Out, s series.Selector, statisticMember string) {
	o.Text(statisticMember, s.Statistic)
	o.Int("Period", s.PeriodSeconds)
	shapes.WriteText(o, "Unit", s.Unit)
}
