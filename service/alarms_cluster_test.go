package service_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/internal/awscall"
	"github.com/runnel-io/runnel/stream"
)

// TestAlarmThroughFailures runs an alarm on three nodes, each of which is down for one evaluation.
func TestAlarmThroughFailures(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		var envs sync.Map
		nodes := testcluster.StartCluster(t, 3, func(cfg *node.Config) {
			cfg.Services = append(cfg.Services, func(env *service.Env) service.Service {
				envs.Store(env.NodeID, env)
				return idle{}
			})
		})
		via, caller := nodes[0], &auth.Caller{Realm: stream.Realm{Account: "000000000000", Region: "eu-west-1"}}
		call := func(operation, input string, args ...any) (string, error) {
			var output []byte
			env, _ := envs.Load(via.ID())
			request := awscall.Call{API: "GraniteServiceVersion20100801", Operation: operation, Input: fmt.Appendf(nil, input, args...)}
			err := env.(*service.Env).AWS.As("test", caller).Do(t.Context(), request, &output)
			return string(output), err
		}
		expect := func(count int, want, operation, input string, args ...any) {
			t.Helper()
			if got, err := call(operation, input, args...); err != nil || strings.Count(got, want) != count {
				t.Fatalf("%s: got %s, %v; want %d of %s", operation, got, err, count, want)
			}
		}
		const definition = `{"AlarmName": "a", "Namespace": %q, "MetricName": "m", "Statistic": "Maximum", "Period": 60,
			"EvaluationPeriods": 1, "Threshold": 0, "ComparisonOperator": "GreaterThanThreshold",
			"AlarmActions": ["arn:aws:lambda:eu-west-1:000000000000:function:absent"]}`
		if _, err := call("PutMetricAlarm", definition, "AWS/EC2"); err == nil || !strings.Contains(err.Error(), "--accept-unkept alarm-metric") {
			t.Fatalf("an alarm on a metric that is not recorded: %v", err)
		}
		expect(1, "{}", "PutMetricAlarm", definition, "n")
		evaluate := func(value int) {
			time.Sleep(10 * time.Second)
			expect(1, "{}", "PutMetricData", `{"Namespace": "n", "MetricData": [{"MetricName": "m", "Value": %d}]}`, value)
			time.Sleep(time.Until(time.Now().Truncate(time.Minute).Add(80 * time.Second)))
		}
		for i, value := range []int{1, 0, 1} {
			nodes[i].Stop()
			via = nodes[(i+1)%len(nodes)]
			evaluate(value)
			expect(1, "PARTIAL_DATA", "DescribeAlarms", `{"StateValue": "ALARM"}`) // the silent node could raise the maximum, but not lower it
			nodes[i].Restart()
			if value == 0 {
				evaluate(value)
				expect(0, "PARTIAL_DATA", "DescribeAlarms", `{}`)
				expect(1, "AlarmName", "DescribeAlarms", `{"StateValue": "OK"}`)
			}
			time.Sleep(10 * time.Second)
			expect(i+1, "Alarm updated from", "DescribeAlarmHistory", `{}`)
			expect(1+i/2, "execute action", "DescribeAlarmHistory", `{}`)
		}

		// The restart has lost a node's samples, so their absence proves nothing until a whole period has passed.
		expect(1, "{}", "PutMetricAlarm", `{"AlarmName": "idle", "Namespace": "AWS/Lambda", "MetricName": "Invocations", "Statistic": "Sum",
			"Period": 60, "EvaluationPeriods": 1, "Threshold": 1, "ComparisonOperator": "LessThanThreshold", "TreatMissingData": "breaching"}`)
		for _, state := range []string{"INSUFFICIENT_DATA", "ALARM"} {
			time.Sleep(time.Minute)
			expect(1, "AlarmName", "DescribeAlarms", `{"AlarmNamePrefix": "idle", "StateValue": %q}`, state)
		}
		expect(1, "{}", "DeleteAlarms", `{"AlarmNames": ["idle"]}`)

		for range 100 {
			expect(1, "{}", "DisableAlarmActions", `{"AlarmNames": ["a"]}`)
		}
		expect(0, "NextToken", "DescribeAlarmHistory", `{}`) // older items have been deleted
		expect(100, "ConfigurationUpdate", "DescribeAlarmHistory", `{"AlarmName": "a"}`)
		expect(1, "{}", "DeleteAlarms", `{"AlarmNames": ["a"]}`)
		expect(0, "AlarmName", "DescribeAlarmHistory", `{}`)
	})
}
