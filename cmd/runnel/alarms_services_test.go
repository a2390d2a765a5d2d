package main

import (
	"context"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/doctor"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/destination/directory"
	"github.com/runnel-io/runnel/delivery/processing"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
)

// outside is the functions and buckets that a test's nodes act on.
type outside struct {
	store  destination.Store
	broken atomic.Bool
	called sync.Map // has the names of the functions that have run
}

func newOutside(t *testing.T) *outside {
	store, err := directory.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = store.Close() })
	return &outside{store: store}
}

func (o *outside) connect(cfg *node.Config) {
	cfg.Delivery.Functions = o
	cfg.Delivery.Buckets = func(bucket, _ string) (destination.Store, error) {
		if o.broken.Load() {
			return nil, errors.New("out of order")
		}
		return destination.Under(o.store, bucket), nil
	}
}

func (*outside) Has(processing.Function) bool { return true }
func (*outside) Close() error                 { return nil }

func (o *outside) Invoke(_ context.Context, f processing.Function, event []byte) ([]byte, error) {
	if o.broken.Load() {
		return nil, errors.New("out of order")
	}
	o.called.Store(f.Name, true)
	return []byte(strings.ReplaceAll(string(event), `"recordId"`, `"result":"Ok","recordId"`)), nil
}

func (o *outside) awaitCall(t *testing.T, function string) {
	t.Helper()
	testenv.Eventually(t, function+" is called", func() bool {
		_, ok := o.called.LoadAndDelete(function)
		return ok
	})
}

func mustRun(t *testing.T, commands ...string) {
	t.Helper()
	for _, command := range commands {
		must(t, `{"n":1}`, words(command)...)
	}
}

// recommended returns the last command that a text quotes.
func recommended(t *testing.T, text string) string {
	t.Helper()
	quoted := regexp.MustCompile(`(?s).*"runnel ([^"]+)"`).FindStringSubmatch(text)
	if quoted == nil {
		t.Fatalf("no command in %q", text)
	}
	return quoted[1]
}

// awaitAlarm waits until the status has only one alarm, and checks that it mentions text.
func awaitAlarm(t *testing.T, kind health.Kind, text string) doctor.Finding {
	t.Helper()
	alarm := awaitAlarms(t, kind)[0]
	if !strings.Contains(alarm.Seen, text) {
		t.Errorf("the alarm %q lacks %q", alarm.Seen, text)
	}
	return alarm
}

// applyRemedy runs the command that an alarm recommends, which must end all alarms.
func applyRemedy(t *testing.T, alarm doctor.Finding) {
	t.Helper()
	mustRun(t, recommended(t, alarm.Do))
	awaitAlarms(t)
}

// wantReasonFromAlert runs the command that an alert rule recommends, which must print reason.
func wantReasonFromAlert(t *testing.T, alert, args, reason string) {
	t.Helper()
	rules, err := os.ReadFile("../../deploy/prometheus/alerts.yml")
	command := regexp.MustCompile(`alert: ` + alert + `\n(?:.+\n)*.*Run 'runnel ([^']+)'`).FindSubmatch(rules)
	if command == nil {
		t.Fatalf("%s recommends no command (%v)", alert, err)
	}
	if o := call(t, "", words(string(command[1])+" "+args)...); !strings.Contains(o.out, reason) {
		t.Errorf("%s does not print %q: %+v", command[1], reason, o)
	}
}

const (
	putOne    = "put s --random-key"
	selectAll = " --source s --sql ^SELECT n FROM source_sql_stream_001^ --start"
	inEurope  = " --region eu-west-1"
)

func TestTriggerAlarms(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		world := newOutside(t)
		startTestNodes(t, 3, world.connect)
		mustRun(t, "stream create s", "function trigger set f s --enabled off", putOne)
		applyRemedy(t, awaitAlarm(t, health.TriggerStalled, "trigger f on s is disabled"))
		world.awaitCall(t, "f")

		world.broken.Store(true)
		mustRun(t, putOne)
		awaitAlarm(t, health.TriggerStalled, "keeps failing")
		world.broken.Store(false)
		awaitAlarms(t)
		world.awaitCall(t, "f")

		mustRun(t, "stream delete s")
		alarm := awaitAlarm(t, health.TriggerStalled, "has lost its stream")
		mustRun(t, "stream create s", putOne)
		applyRemedy(t, alarm)
		world.awaitCall(t, "f")

		mustRun(t, "function trigger set f s --enabled off")
		time.Sleep(time.Second) // until every node has stopped the trigger
		mustRun(t, putOne)
		awaitAlarms(t, health.TriggerStalled)
		mustRun(t, "function trigger delete f s")
		awaitAlarms(t)
	})
}

func TestDeliveryAlarms(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		world := newOutside(t)
		startTestNodes(t, 1, world.connect)
		mustRun(t, "stream create s"+inEurope, "delivery create d --from s --to lake --buffer-for 0s"+inEurope, "delivery pause d"+inEurope)
		wantReasonFromAlert(t, "RunnelDeliveryPaused", "d"+inEurope, "a user paused it")
		applyRemedy(t, awaitAlarm(t, health.DeliveryStalled, "eu-west-1/d was paused"))

		world.broken.Store(true)
		mustRun(t, putOne+inEurope)
		awaitAlarm(t, health.DeliveryStalled, "out of order")
		world.broken.Store(false)
		awaitAlarms(t)

		mustRun(t, "stream delete s"+inEurope)
		applyRemedy(t, awaitAlarm(t, health.DeliveryStalled, "does not exist"))
	})
}

func TestApplicationAlarms(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		n := startTestNodes(t, 1, func(cfg *node.Config) { cfg.SQL.StateLimit = 1 })[0]
		mustRun(t, "stream create s"+inEurope, putOne+inEurope)
		call(t, "", words("app create a --source s --start --sql ^SELECT COUNT(*) OVER (ROWS 9 PRECEDING) AS c FROM source_sql_stream_001^"+inEurope)...) // it may stop at once
		mustRun(t, putOne+inEurope)
		alarm := awaitAlarm(t, health.ApplicationStalled, "eu-west-1/a has stopped")
		wantReasonFromAlert(t, "RunnelApplicationFailed", "a"+inEurope, "exceeded the limit")
		n.Stop()
		n.Restart(func(cfg *node.Config) { cfg.SQL.StateLimit = 0 })
		awaitAlarms(t, health.ApplicationStalled)
		applyRemedy(t, alarm)

		mustRun(t, "stream delete s"+inEurope)
		awaitAlarm(t, health.ApplicationStalled, "is blocked")
		wantReasonFromAlert(t, "RunnelApplicationBlocked", "a"+inEurope, "does not exist")
		mustRun(t, "stream create s"+inEurope)
		awaitAlarms(t)
	})
}

func TestCaptureAlarms(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		u := newAWSUser(t, startDev(t, t.TempDir()), "").in("eu-west-1")
		const capture = `{"TableName":"orders","StreamArn":"arn:aws:kinesis:eu-west-1:000000000000:stream/s"}`
		u.createTable("orders")
		mustRun(t, "stream create s"+inEurope)
		u.dynamoDB("EnableKinesisStreamingDestination", capture)
		mustRun(t, "stream delete s"+inEurope)
		u.dynamoDB("PutItem", `{"TableName":"orders","Item":{"user":{"S":"ann"},"id":{"N":"1"}}}`)
		applyRemedy(t, awaitAlarm(t, health.CaptureStalled, "eu-west-1/orders cannot send its changes"))
		u.expect("tail s --no-follow"+inEurope, cli.ExitOK, "ann")

		mustRun(t, "stream delete s"+inEurope)
		awaitAlarms(t, health.CaptureStalled)
		u.dynamoDB("DisableKinesisStreamingDestination", capture)
		awaitAlarms(t)
	})
}

func TestQueueAlarms(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		dir := t.TempDir()
		setenv(t, "RUNNEL_KEYRING", filepath.Join(t.TempDir(), "ring.json"))
		mustRun(t, "keyring create --alias k")
		n := startDev(t, dir)
		mustRun(t, "stream create s --mode on-demand")
		newAWSUser(t, n, "").send("kinesis", http.MethodPost, "/", `{"StreamName":"s","EncryptionType":"KMS","KeyId":"alias/k"}`,
			"Content-Type", "application/x-amz-json-1.1", "X-Amz-Target", "Kinesis_20131202.StartStreamEncryption")
		mustRun(t, "queue create q --stream s", putOne, "keyring disable alias/k")
		n.stop() // which forgets the data key
		startDev(t, dir)
		receive := func() string { return call(t, "", words("queue receive q")...).out }
		receive()
		awaitAlarm(t, health.QueueStalled, "queue q is stalled: cannot read shardId-")
		mustRun(t, "keyring enable alias/k")
		testenv.Eventually(t, "the record is received", func() bool { return receive() != "" })
		awaitAlarms(t)
	})
}

// Alarms and paused resources have the names of all accounts.
func TestAlarmsAreForOperators(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		dir := t.TempDir()
		n := startDev(t, dir, "--auth", "strict")
		owner, operator := newAWSUser(t, n, ""), newAWSUser(t, n, "", "--operator")
		stranger := newAWSUser(t, n, "", "--for-account", "222222222222")
		owner.expect("delivery create payroll --to lake", cli.ExitOK)
		owner.expect("delivery pause payroll", cli.ExitOK)
		n.stop()
		startDev(t, dir, "--auth", "strict", "--local-operators", "off")
		operator.expect("cluster status", cli.ExitInUse, "payroll")
		for _, command := range []string{"cluster status", "doctor --look cluster", "cluster resume --dry-run"} {
			if out := stranger.expect(command, cli.ExitFailed, "operator"); strings.Contains(out, "payroll") {
				t.Errorf("%s shows another account's name:\n%s", command, out)
			}
		}
	})
}
