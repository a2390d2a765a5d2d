package cloudwatch

import (
	"context"
	"encoding/base64"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/metricsvc/internal/series"
)

const pageMetrics = 500

func (a *api) listMetrics() awsapi.Operation {
	return awsapi.Operation{
		Name: "ListMetrics", Doc: "Lists the metrics that have received data in the last two weeks, up to 500 on a page.",
		Notes: []string{"metrics that only an unreachable node knows are omitted, with a logged warning; if no other matches, the call fails."},
		Input: shapes.Structure("ListMetricsInput",
			shapes.Optional("Namespace", shortName, "selects this namespace"),
			shapes.Optional("MetricName", shortName, "selects this name"),
			shapes.Optional("Dimensions", shapes.List(shapes.Structure("DimensionFilter",
				shapes.Required("Name", shortName, "the dimension's name"),
				shapes.Optional("Value", printable(1024), "the default is any value"),
			), 0, 10), "selects metrics that have at least these dimensions"),
			tokenMember,
			shapes.Optional("RecentlyActive", shapes.Enum("PT3H"), "selects metrics that have received data in the last three hours"),
			shapes.Optional("IncludeLinkedAccounts", boolean, "adds OwningAccounts to the response; no accounts are linked"),
			shapes.Optional("OwningAccount", shortName, "must be the caller's account"),
		),
		Errors: []string{codeValue}, Resource: awsapi.WholeAccount, Handle: a.reading(a.list),
	}
}

func (a *api) list(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
	if err := checkAccount(r.Caller.Realm, r.Struct, "OwningAccount"); err != nil {
		return nil, err
	}
	f := series.Filter{
		Realm: r.Caller.Realm, Namespace: r.Text("Namespace"), Name: r.Text("MetricName"), Dimensions: dimensionsOf(r.Struct),
		SinceMs: a.now().UnixMilli() - series.MaxAgeMs, Limit: pageMetrics,
	}
	if r.Has("RecentlyActive") {
		f.SinceMs = a.now().UnixMilli() - 3*series.HourMs
	}
	after, err := base64.RawURLEncoding.DecodeString(r.Text("NextToken"))
	if err != nil || len(after) > 0 && !strings.HasPrefix(string(after), f.Prefix()) {
		return nil, errorf(codeValue, "The NextToken does not belong to this listing.")
	}
	f.After = series.ID(after)
	ids, next, err := a.backend.List(ctx, f)
	if err != nil {
		return nil, err
	}
	withOwners := r.Bool("IncludeLinkedAccounts")
	return func(o shape.Out) {
		shapes.WriteList(o, "Metrics", ids, func(o shape.Out, id series.ID) { writeMetric(o, id.Metric()) })
		if next != "" {
			o.Text("NextToken", base64.RawURLEncoding.EncodeToString([]byte(next)))
		}
		if withOwners {
			o.Texts("OwningAccounts", slices.Repeat([]string{f.Realm.Account}, len(ids))...)
		}
	}, nil
}
