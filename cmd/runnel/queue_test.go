package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

// untilPrints repeats a command until its output contains text, and returns that output.
func (u awsUser) untilPrints(command, text string) string {
	u.t.Helper()
	var o outcome
	testenv.EventuallyNoError(u.t, "runnel "+command+" prints "+text, func() error {
		if o = call(u.t, "", append(words(command), "--key", u.keyFile)...); o.code != cli.ExitOK || !strings.Contains(o.out, text) {
			return fmt.Errorf("got %+v", o)
		}
		return nil
	})
	return o.out
}

func (u awsUser) receiveHandle(args string) string {
	u.t.Helper()
	var r struct{ ReceiptHandle string }
	if err := json.Unmarshal([]byte(u.untilPrints("queue receive --limit 1 "+args, "receiptHandle")), &r); err != nil {
		u.t.Fatal(err)
	}
	return r.ReceiptHandle
}

func TestQueueCommands(t *testing.T) {
	t.Parallel()
	audit := filepath.Join(t.TempDir(), "audit")
	u := newAWSUser(t, startDev(t, t.TempDir(), "--quotas", "off", "--audit-log", audit), "")
	u.expect("stream create orders --mode on-demand", cli.ExitOK)
	u.putLines("orders", "tea\n")
	u.expect("queue create q --stream orders --from horizon --max-receives 1 --tag team=a", cli.ExitOK, "created")
	u.expect("queue create q --stream orders", cli.ExitInUse)
	u.expect("queue create q --stream orders --if-not-exists", cli.ExitOK, "already exists")
	u.expect("queue create r --stream missing", cli.ExitNotFound, "runnel stream list")
	for _, bad := range []string{
		"create r", "update q", "update q --max-receives -1", "update q --visibility-timeout 13h", "receive q --all", "receive q --wait 1m",
		"restore q", "restore q handle --all", "ack q", "describe \xff", "work q ./missing", "work q cat --concurrency 0",
	} {
		u.expect("queue "+bad, cli.ExitUsage)
	}
	u.expect("queue list orders", cli.ExitOK, "q orders ACTIVE 30s 1")

	u.untilPrints("queue describe q --output json", `"backlog": 1`)
	u.expect("queue receive q --visibility-timeout 0 --wait 20s", cli.ExitOK)
	u.untilPrints("queue receive q --dead-letters --visibility-timeout 0 --output raw", "tea\n")
	u.expect("queue restore q --all", cli.ExitOK, "restored 1 of 1")
	u.expect("queue update q --max-receives 0", cli.ExitOK)
	u.expect("queue ack q forged "+u.receiveHandle("q"), cli.ExitFailed, "forged:", "only 1 of 2")
	u.expect("queue describe q", cli.ExitOK, "unlimited", "1 acknowledged")

	u.putLines("orders", "milk\n")
	u.untilPrints("queue receive q --ack --all --wait 10ms", `"data":"milk"`)
	u.putLines("orders", "sugar\n")
	worker := u.begin("queue work q cat --grace 2m").shows("sugar")
	worker.interrupt()
	worker.ends(cli.ExitOK, "")
	u.expect("queue describe q", cli.ExitOK, "3 acknowledged")
	log, err := os.ReadFile(audit)
	if !strings.Contains(string(log), "kinesis:RestoreDeadLetterQueueRecords") || strings.Contains(string(log), "kinesis:AcknowledgeQueueRecords") {
		t.Errorf("the audit log must have the restore and no acknowledgement (%v):\n%s", err, log)
	}

	u.expect("queue delete q", cli.ExitOK)
	u.untilPrints("queue delete q --if-exists", "does not exist")
	u.expect("queue receive q", cli.ExitNotFound, "runnel queue list")
}

func TestQueuesFollowPolicies(t *testing.T) {
	t.Parallel()
	n := startDev(t, t.TempDir(), "--auth", "strict", "--quotas", "off")
	const west, arn = " --region eu-west-1", "arn:aws:kinesis:eu-west-1:000000000000:queue/q"
	owner := newAWSUser(t, n, "")
	owner.expect("stream create orders --mode on-demand"+west, cli.ExitOK)
	owner.expect("queue create q --stream orders"+west, cli.ExitOK)
	owner.expect("stream create fixed --shards 1"+west, cli.ExitOK)
	owner.expect("queue create f --stream fixed"+west, cli.ExitUsage, "runnel stream update 000000000000/eu-west-1/fixed")
	owner.expect("queue list", cli.ExitOK, "no queues")
	owner.expect("queue list"+west, cli.ExitOK, "q orders")
	owner.putLines("000000000000/eu-west-1/orders", "tea\nmilk\n")

	stranger := newAWSUser(t, n, "", "--for-account", "111111111111")
	stranger.expect("queue list 000000000000/eu-west-1/orders", cli.ExitOK, "no queues")
	for _, command := range []string{"describe ?", "receive ?", "ack ? handle", "update ? --max-receives 1", "delete ?", "work ? cat"} {
		stranger.expect("queue "+strings.Replace(command, "?", arn, 1), cli.ExitFailed, "is not authorized")
	}

	reader := newAWSUser(t, n, `{"Effect":"Allow","Action":["kinesis:ReceiveQueueRecords","kinesis:CreateQueue"],"Resource":"*",
		"Condition":{"StringEquals":{"aws:RequestedRegion":"eu-west-1"}}}`)
	handle := reader.receiveHandle("q" + west)
	for command, action := range map[string]string{
		"create r --stream orders":       "GetRecords",
		"receive q --dead-letters":       "ReceiveDeadLetterQueueRecords",
		"ack q " + handle:                "AcknowledgeQueueRecords",
		"ack q --dead-letters " + handle: "AcknowledgeDeadLetterQueueRecords",
		"restore q " + handle:            "RestoreDeadLetterQueueRecords",
		"work q false":                   "UpdateQueueRecordsVisibility",
	} {
		reader.expect("queue "+command+west, cli.ExitFailed, "kinesis:"+action)
	}

	// A stream that may receive must not be able to acknowledge.
	c, err := client.New(n.addr, client.WithKey(reader.key.AccessKeyID, reader.key.SecretAccessKey, ""))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	consume, err := c.Queues().ConsumeQueue(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	_ = consume.Send(&runnelv1.ConsumeQueueRequest{ // Recv returns the error
		Start:      &runnelv1.ConsumeQueueRequest_Start{Queue: arn},
		Settlement: &runnelv1.QueueSettlement{Action: runnelv1.QueueSettlement_ACTION_ACKNOWLEDGE, ReceiptHandles: []string{handle}},
	})
	if resp, err := consume.Recv(); resp.GetSettled().GetError().GetCode() != runnelv1.ErrorCode_ERROR_CODE_ACCESS_DENIED {
		t.Errorf("got %v, %v", resp, err)
	}
}
