package restore_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// This file is the part of TestEveryKindOfStateSurvives that covers queues. Their visibility timeout
// is 0, so that a receive whose response is lost hides nothing.

func queueCall(operation, queue, members string) awsCall {
	return awsCall{abroad, kinesis, operation, fmt.Sprintf(`{"QueueARN":%q%s}`, queueARN(queue), members)}
}

func queueARN(name string) string { return "arn:aws:kinesis:eu-west-1:000000000000:queue/" + name }

func putJob(t *testing.T, c *cluster, key string) {
	t.Helper()
	awsCall{abroad, kinesis, "PutRecord", fmt.Sprintf(`{"StreamName":"jobs","PartitionKey":%q,"ExplicitHashKey":"0","Data":"eA=="}`, key)}.send(t, c)
}

type job struct{ PartitionKey, RecordID, ReceiptHandle string }

// receiveJobs returns the received records by partition key.
func receiveJobs(t *testing.T, c *cluster, operation, queue string) map[string]job {
	t.Helper()
	var response struct{ QueueRecords []job }
	check(t, json.Unmarshal([]byte(queueCall(operation, queue, `,"WaitTimeSeconds":1`).send(t, c)), &response))
	jobs := map[string]job{}
	for _, j := range response.QueueRecords {
		jobs[j.PartitionKey] = j
	}
	return jobs
}

// populateQueues returns the ID of the record that it acknowledges. Its key would not identify it,
// because a retried put can store it twice.
func populateQueues(t *testing.T, c *cluster) (acknowledged string) {
	t.Helper()
	create := func(name, deadLetters string) {
		awsCall{abroad, kinesis, "CreateQueue", fmt.Sprintf(`{"QueueName":%q,"Tags":{"team":"shop"},`+
			`"StreamConfigurationList":[{"StreamARN":"arn:aws:kinesis:eu-west-1:000000000000:stream/jobs"}],`+
			`"QueueAttributes":{"VisibilityTimeoutSeconds":0,"DeadLetterConfiguration":%s}}`, name, deadLetters)}.send(t, c)
	}
	awsCall{abroad, kinesis, "CreateStream", `{"StreamName":"jobs","StreamModeDetails":{"StreamMode":"ON_DEMAND"}}`}.send(t, c)
	testenv.Eventually(t, "the stream of the queues", func() bool {
		return strings.Contains(awsCall{abroad, kinesis, "DescribeStreamSummary", `{"StreamName":"jobs"}`}.send(t, c), `"ACTIVE"`)
	})
	create("retrying", `{"TargetType":"NONE"}`)
	putJob(t, c, "acknowledged")
	create("failing", `{"TargetType":"BUILT_IN","MaxReceiveCount":1}`)
	putJob(t, c, "received")
	testenv.Eventually(t, "an acknowledgement", func() bool {
		j, ok := receiveJobs(t, c, "ReceiveQueueRecords", "retrying")["acknowledged"]
		acknowledged = j.RecordID
		ack := queueCall("AcknowledgeQueueRecords", "retrying", fmt.Sprintf(`,"Entries":[{"ReceiptHandle":%q}]`, j.ReceiptHandle))
		return ok && strings.Contains(ack.send(t, c), `"Failed":[]`)
	})
	testenv.Eventually(t, "a dead letter", func() bool {
		receiveJobs(t, c, "ReceiveQueueRecords", "failing")
		return hasDeadLetter(t, c)
	})
	putJob(t, c, "waiting")
	return acknowledged
}

func hasDeadLetter(t *testing.T, c *cluster) bool {
	t.Helper()
	_, ok := receiveJobs(t, c, "ReceiveDeadLetterQueueRecords", "failing")["received"]
	return ok
}

func checkQueuesWork(t *testing.T, c *cluster, acknowledged string) {
	t.Helper()
	putJob(t, c, "after-backup")
	missing := map[string]bool{"received": true, "waiting": true, "after-backup": true}
	testenv.Eventually(t, "the unacknowledged records", func() bool {
		for key, j := range receiveJobs(t, c, "ReceiveQueueRecords", "retrying") {
			if delete(missing, key); j.RecordID == acknowledged {
				t.Fatal("an acknowledged record was delivered again")
			}
			queueCall("AcknowledgeQueueRecords", "retrying", fmt.Sprintf(`,"Entries":[{"ReceiptHandle":%q}]`, j.ReceiptHandle)).send(t, c)
		}
		return len(missing) == 0
	})
	testenv.Eventually(t, "the dead letter", func() bool { return hasDeadLetter(t, c) })
}
