package cloudwatch

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/service/metricsvc/internal/alarm"
	"github.com/runnel-io/runnel/service/metricsvc/internal/series"
	"github.com/runnel-io/runnel/stream"
)

var (
	alarmNameMember = shapes.Required("AlarmName", shortName, "unique in the account and region")
	statisticMember = shapes.Optional("Statistic", shapes.Enum(series.Statistics...), "computed for each period")
	stateValue      = shapes.Enum(alarm.States...)
)

func (a *api) alarmOperations() []awsapi.Operation {
	enable := func(enabled bool) alarmChange {
		return func(ctx context.Context, realm stream.Realm, name string) error {
			return a.alarms.EnableActions(ctx, realm, name, enabled)
		}
	}
	return append([]awsapi.Operation{
		a.putMetricAlarm(), a.describeAlarms(), a.describeAlarmsForMetric(), a.describeAlarmHistory(), a.setAlarmState(),
		forAlarms("EnableAlarmActions", "Enables the actions of alarms, also after a restore.", enable(true)),
		forAlarms("DisableAlarmActions", "Disables the actions of alarms, which are still evaluated.", enable(false)),
		forAlarms("DeleteAlarms", "Deletes alarms and their history.", a.alarms.Delete),
	}, a.tagOperations()...)
}

// namedAlarm is the access rule of the member AlarmName. Without a name, it covers all alarms.
func namedAlarm(r *awsapi.Request) (string, error) {
	return alarm.ARN(r.Caller.Realm, cmp.Or(r.Text("AlarmName"), "*")), nil
}

// withNamedAlarms gives op the access rule of the member AlarmNames. Without names, it covers all alarms.
func withNamedAlarms(op awsapi.Operation) awsapi.Operation {
	op.Resource = func(r *awsapi.Request) (string, error) {
		names := append(shapes.Texts(r.Get("AlarmNames")), "*")
		return alarm.ARN(r.Caller.Realm, names[0]), nil
	}
	op.Also = func(r *awsapi.Request) []awsapi.Right {
		return lists.Map(shapes.Texts(r.Get("AlarmNames")), func(name string) awsapi.Right {
			return awsapi.Right{Action: "cloudwatch:" + op.Name, Resource: alarm.ARN(r.Caller.Realm, name)}
		})
	}
	return op
}

type alarmChange = func(ctx context.Context, realm stream.Realm, name string) error

func forAlarms(name, doc string, change alarmChange) awsapi.Operation {
	return withNamedAlarms(awsapi.Operation{
		Name: name, Doc: doc,
		Input: shapes.Structure(name+"Input", shapes.Required("AlarmNames", shapes.List(shortName, 0, 100), "names that do not exist are skipped")),
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			for _, name := range shapes.Texts(r.Get("AlarmNames")) {
				if err := change(ctx, r.Caller.Realm, name); err != nil {
					return nil, err
				}
			}
			return shapes.Empty(nil)
		},
	})
}

func (a *api) setAlarmState() awsapi.Operation {
	return awsapi.Operation{
		Name: "SetAlarmState", Doc: "Sets an alarm's state until its next evaluation. A change runs the actions.",
		Input: shapes.Structure("SetAlarmStateInput", alarmNameMember,
			shapes.Required("StateValue", stateValue, "the new state"),
			shapes.Required("StateReason", shapes.Text(0, 1023), "as text"),
			shapes.Optional("StateReasonData", shapes.Text(0, 4000), "as JSON"),
		),
		Errors: []string{codeNoAlarm, codeFormat}, Resource: namedAlarm,
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			to := alarm.State{Value: r.Text("StateValue"), Reason: r.Text("StateReason"), Data: r.Text("StateReasonData")}
			if to.Data != "" && !json.Valid([]byte(to.Data)) {
				return nil, errorf(codeFormat, "StateReasonData must be JSON.")
			}
			err := a.alarms.SetState(ctx, r.Caller.Realm, r.Text("AlarmName"), to)
			return shapes.Empty(recode(err, stream.CodeNotFound, codeNoAlarm, http.StatusNotFound))
		},
	}
}

// recode gives one kind of error the code that CloudWatch has for it.
func recode(err error, from stream.Code, to string, status int) error {
	if stream.CodeOf(err) != from {
		return err
	}
	return &awsapi.Error{Code: to, Message: awsapi.ErrorOf(err).Message, Status: status}
}

func rejectUnserved(r *awsapi.Request) error {
	if path := shapes.FindUnsupported(r.Struct, nil); path != nil {
		return errorf(codeValue, "Runnel does not serve %s.", strings.Join(path, "."))
	}
	return nil
}
