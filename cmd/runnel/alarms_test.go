package main

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/doctor"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

// startTestNodes starts a standalone node or a cluster, and points the commands at the first node.
func startTestNodes(t *testing.T, count int, change func(*node.Config)) (nodes []*testcluster.Node) {
	t.Helper()
	if count == 1 {
		nodes = append(nodes, testcluster.Start(t, broker.Config{}, change))
	} else {
		nodes = testcluster.StartCluster(t, count, change)
	}
	setenv(t, "RUNNEL_ENDPOINT", nodes[0].Addr())
	return nodes
}

// awaitAlarms waits until the status has alarms of exactly these kinds, and returns them.
func awaitAlarms(t *testing.T, kinds ...health.Kind) (alarms []doctor.Finding) {
	t.Helper()
	testenv.EventuallyNoError(t, fmt.Sprint("the alarms are ", kinds), func() error {
		alarms = clusterNow(t).Findings
		if !slices.EqualFunc(alarms, kinds, func(f doctor.Finding, k health.Kind) bool { return f.Kind == string(k) }) {
			time.Sleep(time.Second) // of simulated time, which is cheaper than more commands
			return fmt.Errorf("got %+v", alarms)
		}
		return nil
	})
	return alarms
}

// TestEveryConditionIsReportedEverywhere keeps the status, the doctor, the console, the metrics and
// the alert rules in step.
func TestEveryConditionIsReportedEverywhere(t *testing.T) {
	t.Parallel()
	for _, count := range []int{1, 3} {
		t.Run(cli.Plural(count, "node"), func(t *testing.T) {
			testnet.Simulate(t, func(t *testing.T) {
				var admin string // of the last node
				nodes := startTestNodes(t, count, func(cfg *node.Config) {
					cfg.Admin = testnet.Listen(t)
					admin = cfg.Admin.Addr().String()
				})
				var raised atomic.Value
				raised.Store([]health.Condition{})
				reporters := nodes[count/2:] // in a cluster, the two nodes that the commands do not call
				for _, n := range reporters {
					n.Broker().Cluster().Health().Add(func() []health.Condition { return raised.Load().([]health.Condition) })
				}
				console := runnelv1.NewDoctorServiceClient(nodes[0].Client(t).ReadConn())
				awaitAlarms(t)
				for _, class := range health.Classes {
					c := health.Condition{Kind: class.Kind, Subject: "x", Message: "x has " + string(class.Kind), Remedy: "repair x"}
					raised.Store([]health.Condition{c})
					times := 1
					if class.PerNode {
						times = len(reporters)
					}
					wantInStatus(t, c, times)
					wantInDoctor(t, c, times)
					wantInConsole(t, console, c)
					wantInMetrics(t, admin, c)
					wantAlertRule(t, class)
				}
				raised.Store([]health.Condition{})
				if out := statusOutput(t); !strings.Contains(out, ", accepting records\n") {
					t.Errorf("the status without conditions:\n%s", out)
				}
			})
		})
	}
}

func wantInStatus(t *testing.T, c health.Condition, times int) {
	t.Helper()
	alarm := c.Message + "; " + c.Remedy
	if out := statusOutput(t); strings.Count(out, alarm) != times {
		t.Errorf("want %q %d times in\n%s", alarm, times, out)
	}
	v := clusterNow(t)
	inAlarms := 0 // scripts wait for an empty list, which no user may prevent
	if slices.Contains([]health.Kind{
		health.DiskFull, health.Damage, health.RecordsLost, health.TierObjectMissing, health.ServiceFailed, health.MemoryShort,
		health.ReplicaRolledBack, health.BucketsUnshared, health.PeerLink, health.SlowNode, health.SettingDiffers,
	}, c.Kind) {
		inAlarms = times
	}
	if v.Alarms == nil || len(v.Alarms) != inAlarms || inAlarms > 0 && !strings.HasSuffix(v.Alarms[0], alarm) {
		t.Errorf("the alarms with %s: %q", c.Kind, v.Alarms)
	}
	if len(v.Findings) != times || v.AcceptingRecords == (c.Kind == health.DiskFull) {
		t.Errorf("the status with %s: %+v", c.Kind, v)
	}
}

func wantInDoctor(t *testing.T, c health.Condition, times int) {
	t.Helper()
	o := call(t, "", "doctor", "--look", "cluster", "--json")
	var v doctor.View
	if err := json.Unmarshal([]byte(o.out), &v); err != nil {
		t.Fatal(err)
	}
	found := slices.DeleteFunc(v.Findings, func(f doctor.Finding) bool { return f.Kind != string(c.Kind) || f.Do != c.Remedy })
	if len(found) != times || (o.code == cli.ExitFailed) != c.Kind.Class().Critical {
		t.Errorf("the doctor with %s: %+v", c.Kind, o)
	}
}

// wantInConsole makes the call whose findings the console's overview and cluster pages list.
func wantInConsole(t *testing.T, console runnelv1.DoctorServiceClient, c health.Condition) {
	t.Helper()
	testenv.Eventually(t, "the console receives "+string(c.Kind), func() bool {
		resp, err := console.Diagnose(t.Context(), &runnelv1.DiagnoseRequest{})
		return err == nil && slices.ContainsFunc(resp.GetFindings(), func(f *runnelv1.Finding) bool {
			return strings.HasSuffix(f.GetSeen(), c.Message) && f.GetRemedy() == c.Remedy && f.GetResult() != "ok"
		})
	})
}

func wantInMetrics(t *testing.T, admin string, c health.Condition) {
	t.Helper()
	samples := metricsAt(t, admin)["runnel_health_conditions"]
	if len(samples) != len(health.Classes) {
		t.Fatalf("got %v", samples)
	}
	for _, s := range samples {
		if len(s.Labels) != 1 || (s.Value == 1) != (s.Labels["kind"] == string(c.Kind)) {
			t.Errorf("the metric with %s: %+v", c.Kind, s)
		}
	}
}

func wantAlertRule(t *testing.T, class health.Class) {
	t.Helper()
	rules, err := os.ReadFile("../../deploy/prometheus/alerts.yml")
	if err != nil {
		t.Fatal(err)
	}
	series := fmt.Sprintf("runnel_health_conditions{kind=%q}", class.Kind)
	if class.Kind == health.PeerLink {
		series = "runnel_peer_link_broken" // its labels let the alert name the link
	}
	_, rule, found := strings.Cut(string(rules), series)
	if rule, _, _ = strings.Cut(rule, "- alert:"); !found || strings.Contains(rule, "severity: critical") != class.Critical {
		t.Errorf("%+v has no alert rule of its severity", class)
	}
}
