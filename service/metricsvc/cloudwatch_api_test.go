package metricsvc_test

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/service/metricsvc"
	"github.com/runnel-io/runnel/service/metricsvc/internal/cloudwatch"
	"github.com/runnel-io/runnel/service/metricsvc/internal/series"
	"github.com/runnel-io/runnel/stream"
)

func TestDocument(t *testing.T) {
	var page strings.Builder
	if err := awsapi.WriteDocument(&page, "CloudWatch operations", cloudwatch.Services(nil, nil, nil)[0]); err != nil {
		t.Fatal(err)
	}
	testenv.Golden(t, "../../docs/reference/api/cloudwatch.md", page.String())
}

// inspector is a Backend that checks what the API lets through.
type inspector struct{ t *testing.T }

func (b inspector) Put(data []series.Datum) error {
	for _, d := range data {
		_, err := json.Marshal([]any{d, d.Sum / d.Count}) // fails unless the numbers are finite
		if m := d.ID.Metric(); err != nil || m.ID() != d.ID || m.Name == "" || d.Count <= 0 || d.Min > d.Max || d.Minute < 0 {
			b.t.Errorf("accepted %+v: %v", d, err)
		}
	}
	return nil
}

func (b inspector) List(_ context.Context, f series.Filter) ([]series.ID, series.ID, error) {
	if f.After != "" && f.After.Metric().Realm != f.Realm {
		b.t.Errorf("accepted %+v", f)
	}
	return nil, "", nil
}

func (b inspector) NewReader() cloudwatch.Reader { return b }

func (b inspector) Read(_ context.Context, w series.Window) (series.Result, error) {
	if w.From < 0 || w.From >= w.To || w.Period < 1 {
		b.t.Errorf("accepted %+v", w)
	}
	return series.Result{Points: []series.Point{{Stats: series.Sample(1), Minute: w.From}}}, nil
}

// call sends a body in the protocol that its first byte suggests.
func call(t *testing.T, operation, body string) *httptest.ResponseRecorder {
	services := cloudwatch.Services(inspector{t}, nil, func() time.Time { return time.Unix(600, 0) })
	for i := range services {
		services[i].Operations = services[i].Operations[:4] // the others need stored alarms
	}
	r, w := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(body)), httptest.NewRecorder()
	switch {
	case strings.HasPrefix(body, "{"):
		r.Header = http.Header{"Content-Type": {"application/x-amz-json-1.0"}, "X-Amz-Target": {services[0].Target + "." + operation}}
	case body >= "\x80":
		r.Header = http.Header{"Content-Type": {"application/cbor"}, "Smithy-Protocol": {"rpc-v2-cbor"}}
		r.URL.Path = "/service/" + services[0].Target + "/operation/" + operation
	default:
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		r.URL.RawQuery = "Version=2010-08-01&Action=" + operation
	}
	awsapi.New(awsapi.Config{Services: services, Guard: auth.New(auth.Config{Mode: auth.Off})}).ServeHTTP(w, r)
	return w
}

const (
	putOne = `{"Namespace":"n","MetricData":[{"MetricName":"m",`
	getOne = `"StartTime":0,"EndTime":600,"MetricDataQueries":[{"Id":"a","MetricStat":{"Metric":{"Namespace":"n","MetricName":"m"},"Period":120,"Stat":"Sum"}`
)

var requests = []struct{ operation, body, want string }{
	{"PutMetricData", putOne + `"Values":[1,2],"Counts":[0,0]}]}`, "{}"},
	{"PutMetricData", putOne + `"Values":[1,null]}]}`, "Exception"},
	{"PutMetricData", putOne + `"Values":[1],"Counts":[-1]}]}`, "not a positive number"},
	{"PutMetricData", putOne + `"Values":[1,2],"Counts":[1]}]}`, "same size"},
	{"PutMetricData", putOne + `"Value":1,"Dimensions":[null]}]}`, "null"},
	{"PutMetricData", putOne + `"StatisticValues":{"SampleCount":1e-300,"Sum":1e100,"Minimum":0,"Maximum":1}}]}`, "SampleCount"},
	{"PutMetricData", `{"Namespace":"n","MetricData":[null]}`, "null"},
	{"PutMetricData", `{"Namespace":"n","EntityMetricData":[{}]}`, "does not serve EntityMetricData"},
	{"PutMetricData", "Namespace=n&MetricData.member.1.MetricName=m&MetricData.member.1.Value=1&MetricData.member.1.Values=", "<PutMetricDataResponse"},
	{"PutMetricData", "\xa2\x69Namespace\x61n\x6aMetricData\x81\xa2\x6aMetricName\x61m\x65Value\xf9\x7e\x00", "NaN"},
	{"ListMetrics", `{"NextToken":"MQByAA"}`, "NextToken does not belong"},
	{"GetMetricData", `{"NextToken":"a-2","ScanBy":"TimestampAscending",` + getOne + `}]}`, `"Timestamps":[120]`},
	{"GetMetricData", `{"NextToken":"a-3",` + getOne + `}]}`, "InvalidNextToken"},
	{"GetMetricData", `{` + getOne + `,"AccountId":"1"}]}`, "linked accounts"},
	{"GetMetricData", `{` + getOne + `,"ReturnData":false},{"Id":"e","Expression":"FILL(a,0)*3"}]}`, `[{"Id":"e","Label":"e","Timestamps":[480,360,240,120,0],"Values":[0,0,0,0,3]`},
	{"GetMetricData", `{"MaxDatapoints":7,` + getOne + `},{"Id":"e","Expression":"FILL([a,a],0)"}]}`, `"NextToken":"e.1-6"`},
	{"GetMetricData", `{"NextToken":"e.1-2",` + getOne + `},{"Id":"e","Expression":"FILL([a,a],REPEAT)"}]}`, `[{"Id":"e","Label":"m","Timestamps":[120,0],"Values":[1,1],"StatusCode":"Complete"}]`},
	{"GetMetricData", `{` + getOne + `,"Expression":"a"}]}`, "both a MetricStat and an Expression"},
	{"GetMetricData", `{` + getOne + `},{"Id":"e","Expression":"a+1","Period":60}]}`, "that of its metrics, 120"},
	{"GetMetricData", `{` + getOne + `},{"Id":"a","Expression":"1"}]}`, "two queries have the Id"},
	{"GetMetricData", `{"StartTime":0,"EndTime":1e9,"MetricDataQueries":[{"Id":"e","Expression":"TIME_SERIES(1)","Period":60}]}`, "more than 2000000 values"},
	{ // 120 seconds, sent as an integer and returned as a float
		"GetMetricStatistics", "\xa6\x69Namespace\x61n\x6aMetricName\x61m\x69StartTime\xc1\x18\x78\x67EndTime\xc1\x18\xf0\x66Period\x18\x3c\x6aStatistics\x81\x63Sum",
		"Timestamp\xc1\xfb\x40\x5e\x00",
	},
}

func TestRequests(t *testing.T) {
	for _, r := range requests {
		if got := call(t, r.operation, r.body).Body.String(); !strings.Contains(got, r.want) {
			t.Errorf("%q: got %q, want %q", r.body, got, r.want)
		}
	}
}

func TestCheckAlarm(t *testing.T) {
	const rule = `{"AlarmName":"a","ComparisonOperator":"LessThanThreshold","Threshold":1,"EvaluationPeriods":1440,`
	metric := func(id, name string) string {
		return `{"Id":"` + id + `","ReturnData":false,"MetricStat":{"Metric":{"Namespace":"AWS/Lambda","MetricName":"` + name + `"},"Period":60,"Stat":"Sum"}},`
	}
	math := func(metrics, expression string) string {
		return rule + `"Metrics":[` + metrics + `{"Id":"e","Expression":"` + expression + `"}]}`
	}
	var eleven string
	for _, id := range "mnopqrstuvw" {
		eleven += metric(string(id), "Errors")
	}
	const plain = rule + `"Namespace":"n","MetricName":"m","Statistic":"Sum","Period":`
	errorCount := metric("m", "Errors")
	for input, want := range map[string]string{
		plain + `60}`:                         "recorded",
		plain + `120}`:                        "at most 86400 seconds",
		plain + `10}`:                         "multiple of 60",
		plain + `60,"OKActions":["x"]}`:       "ARN of an SNS topic",
		plain + `60,"Unit":"Apples"}`:         "enum value set",
		plain + `60,"ThresholdMetricId":"b"}`: "does not serve ThresholdMetricId",
		plain:                                 "not valid JSON",
		math(errorCount, "FILL(m,0)/1024"):    "recorded",
		math(errorCount+metric("n", "ConcurrentExecutions"), "m/n"): "unrecorded",
		math(errorCount, "STDDEV([m])"):                             "does not serve STDDEV",
		math(errorCount, "[m,m]"):                                   "exactly one time series",
		math(errorCount, "m"+strings.Repeat("+m", 1000)):            "more than 2000000 values",
		math(eleven, "m"):                                           "at most 10 metrics",
	} {
		unrecorded, err := metricsvc.CheckAlarm(stream.Realm{Account: "1", Region: "r"}, []byte(input))
		got := map[bool]string{false: "recorded", true: "unrecorded"}[unrecorded]
		if err == nil && got != want || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%.300s: got %s, %v; want %s", input, got, err, want)
		}
	}
}

func TestValuesAreLimitedByTheLengthOfTheBody(t *testing.T) {
	for value, want := range map[string]string{"1,": "more than 32768 values", "1.234567,": "{}"} {
		datum := `"Values":[` + strings.Repeat(value, 149) + `1]}`
		body := putOne + datum + strings.Repeat(`,{"MetricName":"m",`+datum, 300) + "]}"
		if got := call(t, "PutMetricData", body).Body.String(); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", value, got, want)
		}
	}
}

func FuzzRequests(f *testing.F) {
	for _, r := range requests {
		f.Add(r.operation, r.body)
	}
	f.Fuzz(func(t *testing.T, operation, body string) {
		if w := call(t, operation, body); w.Code >= 500 {
			t.Errorf("%d %q", w.Code, w.Body)
		}
	})
}
