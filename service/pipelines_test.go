package service_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/destination/directory"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// pipelineQueues is enough queues to use several groups of the key-value store.
const pipelineQueues = 4

// pipelines passes the stream "s" through a SQL application into "out", which queues and a delivery stream read.
type pipelines struct {
	destination.Store
	t       *testing.T
	objects sync.Map // contents by name
	puts    int
}

func newPipelines(t *testing.T) *pipelines {
	store, err := directory.Open(t.TempDir())
	must(t, err)
	t.Cleanup(func() { must(t, store.Close()) })
	return &pipelines{Store: store, t: t}
}

func (p *pipelines) configure(cfg *node.Config) {
	cfg.Delivery.Buckets = func(string, string) (destination.Store, error) { return p, nil }
}

func (p *pipelines) Put(_ context.Context, o destination.Object) error {
	var content strings.Builder
	err := o.Write(&content)
	p.objects.Store(o.Name, content.String())
	return err
}

func (p *pipelines) create(n *testNode) {
	const arn, role = "arn:aws:kinesis:us-east-1:000000000000:stream/", `"RoleARN": "arn:aws:iam::000000000000:role/r"`
	c := n.Client(p.t)
	testcluster.Create(p.t, c, "s", 3)
	must(p.t, c.CreateStream(p.t.Context(), "out", client.StreamSpec{Mode: client.OnDemand}))
	must(p.t, c.CreateDelivery(p.t.Context(), "d", "out", client.Bucket{Name: "lake", BufferMiB: 1}))
	for i := range pipelineQueues {
		n.expect(n.target("Kinesis_20131202.CreateQueue", "1.1", fmt.Sprintf(`{"QueueName": "q%d", "StreamConfigurationList": [{"StreamARN": "%sout"}]}`, i, arn)), 200, "")
	}
	n.expect(n.target("KinesisAnalytics_20150814.CreateApplication", "1.1", `{"ApplicationName": "a",
		"ApplicationCode": "CREATE STREAM O (N INTEGER); CREATE PUMP P AS INSERT INTO O SELECT STREAM N FROM I_001;",
		"Inputs": [{"NamePrefix": "I", "KinesisStreamsInput": {"ResourceARN": "`+arn+`s", `+role+`}, "InputSchema": {
			"RecordFormat": {"RecordFormatType": "JSON", "MappingParameters": {"JSONMappingParameters": {"RecordRowPath": "$"}}},
			"RecordColumns": [{"Name": "N", "SqlType": "INTEGER", "Mapping": "$.N"}]}}],
		"Outputs": [{"Name": "O", "KinesisStreamsOutput": {"ResourceARN": "`+arn+`out", `+role+`}, "DestinationSchema": {"RecordFormatType": "JSON"}}]}`), 200, "")
	_, err := c.SQL().StartApplication(p.t.Context(), &runnelv1.StartApplicationRequest{Application: "a", From: &runnelv1.SqlPosition{Kind: runnelv1.SqlPosition_KIND_TRIM_HORIZON}})
	must(p.t, err)
}

func (p *pipelines) put(n *testNode) {
	p.puts++
	_, err := n.Client(p.t).Put(p.t.Context(), "s", client.Record{PartitionKey: "k", Data: fmt.Appendf(nil, `{"N":%d}`, p.puts)})
	must(p.t, err)
}

// await waits until the last record has arrived everywhere, and none has arrived twice.
func (p *pipelines) await(n *testNode) {
	p.t.Helper()
	queues := n.Client(p.t).Queues()
	for i := range pipelineQueues {
		retryUntilOK(p.t, func(ctx context.Context) error {
			got, err := queues.ReceiveQueueRecords(ctx, &runnelv1.ReceiveQueueRecordsRequest{
				Queue: fmt.Sprint("q", i), Limit: 10, WaitMs: 5000, VisibilityTimeoutSeconds: new(uint32(3600)),
			})
			if r := got.GetRecords(); err == nil && (len(r) != 1 || !strings.Contains(string(r[0].GetData()), fmt.Sprintf(`"N":%d`, p.puts))) {
				err = fmt.Errorf("queue %d has %v", i, r)
			}
			return err
		})
	}
	testenv.Eventually(p.t, "each record is delivered once", func() bool {
		delivered := 0
		for _, content := range p.objects.Range {
			delivered += strings.Count(content.(string), `"N"`)
		}
		return delivered == p.puts
	})
}
