package cloudwatch

import (
	"cmp"
	"context"
	"math"
	"net/http"
	"slices"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/metricsvc/internal/alarm"
	"github.com/runnel-io/runnel/stream"
)

const daySeconds = 24 * 60 * 60

// actionMembers are the members that list the actions for each of alarm.States.
var actionMembers = []string{"OKActions", "AlarmActions", "InsufficientDataActions"}

func optional(m shape.Member) shape.Member {
	m.Required = false
	return m
}

func (a *api) putMetricAlarm() awsapi.Operation {
	targets, unserved := shapes.List(printable(1024), 0, 5), shapes.Structure("Unsupported")
	return awsapi.Operation{
		Name: "PutMetricAlarm", Doc: "Creates an alarm, or replaces its configuration and keeps its state.",
		Input: shapes.Structure("PutMetricAlarmInput", alarmNameMember,
			shapes.Optional("AlarmDescription", shapes.Text(0, 1024), "included in notifications"),
			optional(namespaceMember), optional(nameMember), dimensionsMember, statisticMember, optional(periodMember), unitMember,
			shapes.Optional("Metrics", shapes.List(queryShape(), 0, 20), "one query with a MetricStat, instead of the six members above"),
			shapes.Required("ComparisonOperator", shapes.Enum(alarm.Comparisons...), "how a breaching value compares with Threshold"),
			shapes.Required("Threshold", double, "a finite number"),
			shapes.Required("EvaluationPeriods", positive, "how many data points are evaluated"),
			shapes.Optional("DatapointsToAlarm", positive, "how many of them must breach; all by default"),
			shapes.Optional("TreatMissingData", shapes.Enum(alarm.Treatments...), "`missing` by default"),
			shapes.Optional("EvaluateLowSampleCountPercentile", shapes.Enum("evaluate", "ignore"), "stored; it would affect only percentiles"),
			shapes.Optional("ActionsEnabled", boolean, "true by default"),
			shapes.Optional("OKActions", targets, "ARNs of SNS topics and functions"),
			shapes.Optional("AlarmActions", targets, "ARNs of SNS topics and functions"),
			shapes.Optional("InsufficientDataActions", targets, "ARNs of SNS topics and functions"),
			shapes.Optional("Tags", tagList, "only for a new alarm, as on AWS"),
			shapes.Unsupported("ExtendedStatistic", shortName), shapes.Unsupported("ThresholdMetricId", shortName),
			shapes.Unsupported("EvaluationWindow", unserved), shapes.Unsupported("WarmUpConfiguration", unserved),
			shapes.Unsupported("EvaluationCriteria", unserved), shapes.Unsupported("EvaluationInterval", positive),
			shapes.Unsupported("ActionConfiguration", unserved),
		),
		Errors: []string{codeValue, codeCombination, codeMissing, codeLimit}, Resource: namedAlarm, Handle: a.putAlarm,
	}
}

func (a *api) putAlarm(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
	name, initialTags := r.Text("AlarmName"), shapes.ReadTags(r.Struct)
	c := alarm.Config{
		Rule: alarm.Rule{
			Comparison: r.Text("ComparisonOperator"), Threshold: r.Float("Threshold"), MissingData: r.Text("TreatMissingData"),
			Periods: r.Int("EvaluationPeriods", 0), Datapoints: r.Int("DatapointsToAlarm", 0),
		},
		Description: r.Text("AlarmDescription"), LowSampleCount: r.Text("EvaluateLowSampleCountPercentile"),
		ActionsEnabled: true, Actions: map[string][]string{},
	}
	shapes.ReadBool(r.Struct, "ActionsEnabled", &c.ActionsEnabled)
	for i, member := range actionMembers {
		if r.Len(member) > 0 {
			c.Actions[alarm.States[i]] = shapes.Texts(r.Get(member))
		}
	}
	err := cmp.Or(rejectUnserved(r), readAlarmMetric(r, &c))
	if err == nil {
		err = checkAlarm(c)
	}
	if err == nil && len(initialTags) > 0 {
		err = r.Authorize("cloudwatch:TagResource", alarm.ARN(r.Caller.Realm, name))
	}
	if err == nil {
		err = a.alarms.Put(ctx, &r.Caller, name, c, initialTags)
	}
	return shapes.Empty(recode(err, stream.CodeLimitExceeded, codeLimit, http.StatusBadRequest))
}

// readAlarmMetric reads the metric from the request's own members, or from Metrics. The CDK uses the
// latter for any metric that has a label.
func readAlarmMetric(r *awsapi.Request, c *alarm.Config) error {
	names, stat := r.Struct, r.Struct
	c.Statistic = r.Text("Statistic")
	for _, query := range r.List("Metrics") {
		switch {
		case r.Len("Metrics") > 1 || query.Has("Expression") || query.Has("Period") || !query.Has("MetricStat"):
			return errorf(codeValue, "Runnel does not serve metric math: Metrics must be one query with a MetricStat, and without Expression or Period.")
		case query.Has("ReturnData") && !query.Bool("ReturnData"):
			return errorf(codeValue, "The query in Metrics must have ReturnData set to true.")
		case r.Len("Dimensions") > 0 || slices.ContainsFunc([]string{"Namespace", "MetricName", "Statistic", "Period", "Unit"}, r.Has):
			return errorf(codeCombination, "Metrics cannot be combined with Namespace, MetricName, Dimensions, Statistic, Period or Unit.")
		}
		if err := checkAccount(r.Caller.Realm, query, "AccountId"); err != nil {
			return err
		}
		stat = query.Inner("MetricStat")
		names, c.Statistic = stat.Inner("Metric"), stat.Text("Stat")
		c.Query = alarm.Query{ID: query.Text("Id"), Label: query.Text("Label"), Account: query.Text("AccountId")}
	}
	c.Namespace, c.MetricName, c.Dimensions = names.Text("Namespace"), names.Text("MetricName"), dimensionsOf(names)
	c.PeriodSeconds, c.Unit = stat.Int("Period", 0), stat.Text("Unit")
	if c.Namespace == "" || c.MetricName == "" || c.Statistic == "" || c.PeriodSeconds == 0 {
		return errorf(codeMissing, "An alarm needs Namespace, MetricName, Statistic and Period, or Metrics.")
	}
	_, err := idOf(r.Caller.Realm, c.Namespace, names)
	return err
}

func checkAlarm(c alarm.Config) error {
	longest := int64(daySeconds) // also the retention of built-in metrics
	if c.PeriodSeconds >= 3600 && !Reserved(c.Namespace) {
		longest *= 7
	}
	switch {
	case c.PeriodSeconds%60 != 0:
		return errHighResolution
	case c.PeriodSeconds*c.Periods > longest:
		return errorf(codeCombination, "Period times EvaluationPeriods must be at most %d seconds for this metric and Period.", longest)
	case c.Datapoints > c.Periods:
		return errorf(codeCombination, "DatapointsToAlarm must not exceed EvaluationPeriods.")
	case math.IsNaN(c.Threshold) || math.IsInf(c.Threshold, 0):
		return errorf(codeValue, "The Threshold must be a finite number.")
	}
	return checkStatistic(c.Statistic)
}
