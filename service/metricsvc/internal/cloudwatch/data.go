package cloudwatch

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/metricsvc/internal/series"
)

const maxDataPoints = 100_800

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
		), "what to return; required"),
		shapes.Optional("Expression", shapes.Text(1, 2048), "not served"),
		shapes.Optional("Label", shapes.Text(0, 2048), "returned as it is; the default is the metric's name"),
		shapes.Optional("ReturnData", boolean, "false omits the result"),
		shapes.Optional("Period", positive, "applies only to an Expression"),
		shapes.Optional("AccountId", shortName, "must be the caller's account"),
	)
}

func (a *api) getMetricData() awsapi.Operation {
	return awsapi.Operation{
		Name: "GetMetricData", Doc: "Returns one statistic for each of several metrics.",
		Notes: []string{"if samples may be missing, a result has the StatusCode PartialData, and its Messages say why."},
		Input: shapes.Structure("GetMetricDataInput",
			shapes.Required("MetricDataQueries", shapes.List(queryShape(), 1, 500), "the queries"),
			startMember, endMember, tokenMember,
			scanMember,
			shapes.Optional("MaxDatapoints", positive, "on one page; at most 100,800 are returned"),
			shapes.Optional("LabelOptions", shapes.Structure("LabelOptions"), "has no effect, because dynamic labels are not expanded"),
		),
		Errors: []string{codeValue, codeMissing, codeToken}, Resource: awsapi.WholeAccount, Handle: a.reading(a.data),
	}
}

// dataQuery is a query and, once it has run, its result.
type dataQuery struct {
	id, label, statistic string
	window               series.Window

	points   []series.Point
	messages []message
	complete bool
}

type message struct{ code, value string }

// queriesOf validates all queries and returns those that ask for data.
func queriesOf(r *awsapi.Request) (queries []*dataQuery, err error) {
	seen := map[string]bool{}
	for _, in := range r.List("MetricDataQueries") {
		stat := in.Inner("MetricStat")
		metric := stat.Inner("Metric")
		q := &dataQuery{id: in.Text("Id"), label: cmp.Or(in.Text("Label"), metric.Text("MetricName")), statistic: stat.Text("Stat")}
		switch {
		case in.Has("Expression"):
			return nil, errorf(codeValue, "Runnel does not serve Expression, which the query %q has. Use MetricStat.", q.id)
		case !in.Has("MetricStat"):
			return nil, errorf(codeMissing, "The query %q needs a MetricStat.", q.id)
		case seen[q.id]:
			return nil, errorf(codeValue, "Two queries have the Id %q.", q.id)
		}
		seen[q.id] = true
		q.window, err = windowOf(r, metric, stat)
		if err := cmp.Or(err, checkStatistic(q.statistic), checkAccount(r.Caller.Realm, in, "AccountId")); err != nil {
			return nil, err
		}
		if !in.Has("ReturnData") || in.Bool("ReturnData") {
			queries = append(queries, q)
		}
	}
	return queries, nil
}

// resume returns the queries that a token leaves to do. A token names the first query and period that
// the previous page lacks, so data that arrive between pages cannot shift them.
func resume(queries []*dataQuery, token string, ascending bool) ([]*dataQuery, error) {
	if token == "" {
		return queries, nil
	}
	invalid := errorf(codeToken, "The NextToken does not belong to this request.")
	id, number, _ := strings.Cut(token, "-")
	minute, err := strconv.ParseInt(number, 10, 64)
	i := slices.IndexFunc(queries, func(q *dataQuery) bool { return q.id == id })
	if err != nil || i < 0 {
		return nil, invalid
	}
	switch w := &queries[i].window; {
	case minute < w.From || minute >= w.To || (minute-w.From)%w.Period != 0:
		return nil, invalid
	case ascending:
		w.From = minute
	default:
		w.To = min(w.To, minute+w.Period)
	}
	return queries[i:], nil
}

func (a *api) data(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
	ascending := r.Text("ScanBy") == "TimestampAscending"
	queries, err := queriesOf(r)
	if err == nil {
		queries, err = resume(queries, r.Text("NextToken"), ascending)
	}
	if err != nil {
		return nil, err
	}
	reader, room, token := a.backend.NewReader(), int(min(r.Int("MaxDatapoints", maxDataPoints), maxDataPoints)), ""
	for _, q := range queries {
		result, err := reader.Read(ctx, q.window)
		if err != nil {
			return nil, err
		}
		q.setResult(result)
		if !ascending {
			slices.Reverse(q.points)
		}
		if len(q.points) > room {
			token = fmt.Sprintf("%s-%d", q.id, q.points[room].Minute)
			q.points, q.complete = q.points[:room], false
			break
		}
		room -= len(q.points)
	}
	return func(o shape.Out) {
		shapes.WriteList(o, "MetricDataResults", queries, func(o shape.Out, q *dataQuery) { q.write(o) })
		shapes.WriteText(o, "NextToken", token)
		o.Texts("Messages")
	}, nil
}

// setResult merges the units of each period, because the response does not distinguish them.
func (q *dataQuery) setResult(result series.Result) {
	q.points = series.MergeUnits(result.Points)
	if slices.ContainsFunc(result.Points, func(p series.Point) bool { return p.Unit != result.Points[0].Unit }) {
		q.messages = append(q.messages, message{"MultipleUnits", "the values combine data in several units; set Unit to select one"})
	}
	for _, gap := range result.Gaps {
		q.messages = append(q.messages, message{"PartialData", gap})
	}
	q.complete = len(result.Gaps) == 0
}

func (q *dataQuery) write(o shape.Out) {
	o.Text("Id", q.id)
	o.Text("Label", q.label)
	o.List("Timestamps", func(o shape.Out) {
		for _, p := range q.points {
			o.Encoder.Time(p.Minute * series.MinuteMs)
		}
	})
	o.List("Values", func(o shape.Out) {
		for _, p := range q.points {
			o.Encoder.Float(p.Statistic(q.statistic))
		}
	})
	if q.complete {
		o.Text("StatusCode", "Complete")
	} else {
		o.Text("StatusCode", "PartialData")
	}
	if len(q.messages) > 0 {
		shapes.WriteList(o, "Messages", q.messages, func(o shape.Out, m message) {
			o.Text("Code", m.code)
			o.Text("Value", m.value)
		})
	}
}
