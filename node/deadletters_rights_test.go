package node_test

import (
	"io"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node/testcluster"
)

func TestRightsToDeadLettersInTheCluster(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		n := startRightsNode(t)
		owner := n.user("firehose:*", "kinesis:*") // and nothing on S3
		testcluster.Create(t, owner.Client, "s", 1)
		// The processor rejects the record, so the endpoint is never called.
		const destination = `{"HttpEndpointDestinationConfiguration": {"EndpointConfiguration": {"Url": "http://127.0.0.1:1/"},
			"BufferingHints": {"SizeInMBs": 1, "IntervalInSeconds": 0}, "ProcessingConfiguration": {"Enabled": true, "Processors": [
				{"Type": "RecordDeAggregation", "Parameters": [{"ParameterName": "SubRecordType", "ParameterValue": "JSON"}]}]}}}`
		for name, c := range map[string]struct{ source, right string }{"direct": {"", "firehose:UpdateDestination"}, "read": {"s", "kinesis:GetRecords"}} {
			n.must(owner.CreateDeliveryTo(n.ctx, name, c.source, destination))
			owner.await(name, anyStatus)
			var err error
			if c.source == "" {
				_, err = owner.PutDelivery(n.ctx, name, [][]byte{[]byte("private")})
			} else {
				_, err = owner.PutMany(n.ctx, c.source, []client.Record{{PartitionKey: "k", Data: []byte("private")}})
			}
			n.must(err)
			owner.await(name, func(status *client.DeliveryNode) bool { return len(status.Failures) > 0 })
			objects, err := owner.ErrorObjects(n.ctx, name, client.FailedRecords{})
			if n.must(err); len(objects) != 1 {
				t.Fatalf("%s has the objects %v", name, objects)
			}
			list := func(u rightsUser) (data string, _ error) {
				for l, err := range u.DeadLetters(n.ctx, name) {
					return string(l.Data), err
				}
				return "", nil
			}

			for missing, u := range map[string]rightsUser{c.right: n.user("firehose:ReadDeadLetters"), "firehose:ReadDeadLetters": n.user(c.right)} {
				_, err := list(u)
				n.denied(err, missing)
				n.denied(u.ReadErrorObject(n.ctx, name, objects[0].Name, io.Discard), missing)
			}
			reader, exported := n.user("firehose:ReadDeadLetters", c.right), &strings.Builder{}
			n.must(reader.ReadErrorObject(n.ctx, name, objects[0].Name, exported))
			if data, err := list(reader); data != "private" || !strings.Contains(exported.String(), `"rawData":"cHJpdmF0ZQ=="`) {
				t.Errorf("a reader lists %q (%v), and exports %s", data, err, exported)
			}
			_, err = reader.DiscardErrorObjects(n.ctx, name, objects[0].Name)
			n.denied(err, "firehose:DeleteDeadLetters")
			if _, err := owner.DiscardErrorObjects(n.ctx, name, "failed/in-a-bucket"); err == nil || !strings.Contains(err.Error(), "not an error object") {
				t.Errorf("discarding an object that is not in the cluster: %v", err)
			}
			if records, err := n.user("firehose:DeleteDeadLetters").DiscardErrorObjects(n.ctx, name, objects[0].Name); records != 1 || err != nil {
				t.Errorf("discarded %d records: %v", records, err)
			}
		}
	})
}
