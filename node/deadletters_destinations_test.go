package node_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/processing"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	"github.com/runnel-io/runnel/stream"
)

// failUnfit is a function that fails the record "unfit" and passes all others.
type failUnfit struct{}

func (failUnfit) Has(processing.Function) bool { return true }
func (failUnfit) Close() error                 { return nil }

func (failUnfit) Invoke(_ context.Context, _ processing.Function, payload []byte) ([]byte, error) {
	var event struct {
		Records []struct {
			ID     string `json:"recordId"`
			Data   []byte `json:"data"`
			Result string `json:"result"`
		} `json:"records"`
	}
	if err := json.Unmarshal(payload, &event); err != nil {
		return nil, err
	}
	for i := range event.Records {
		r := &event.Records[i]
		if r.Result = "Ok"; string(r.Data) == "unfit" {
			r.Result = "ProcessingFailed"
		}
	}
	return json.Marshal(event)
}

// arrivals collects what a destination has received.
type arrivals struct {
	mu   sync.Mutex
	text string
}

func (a *arrivals) add(data []byte) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.text += string(data)
}

func (a *arrivals) String() string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.text
}

// ServeHTTP is both a Splunk collector and an OpenSearch server, which accept everything.
func (a *arrivals) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body) // a short body shows as a missing record
	if a.add(body); strings.HasSuffix(r.URL.Path, "_bulk") {
		items := slices.Repeat([]string{`{"index": {"status": 201}}`}, strings.Count(string(body), "\n")/2)
		fmt.Fprintf(w, `{"items": [%s]}`, strings.Join(items, ","))
		return
	}
	fmt.Fprint(w, `{"ackId": 0, "acks": {"0": true}}`)
}

func TestDestinationsWithoutBucketStorage(t *testing.T) {
	t.Parallel()
	nodes := testcluster.StartCluster(t, 3, func(cfg *node.Config) {
		cfg.Delivery.Local, cfg.Delivery.OwnBuckets, cfg.Delivery.Functions = true, true, failUnfit{}
		cfg.Delivery.Buckets = func(string, string) (destination.Store, error) { return nil, nil }
		cfg.Applications.DeadLetters.StreamBytes = 1
		if cfg.Broker.Advertised.Peer != cfg.Join[0] { // a shard that moves to another node repeats its batch
			cfg.DisabledServices = []string{supervise.Delivery}
		}
	})
	c := nodes[0].Client(t, client.WithGivenNodes())
	createStream := func(t *testing.T, name string, spec client.StreamSpec) {
		must(t, c.CreateStream(t.Context(), name, spec))
		_, err := c.WaitActive(t.Context(), name)
		must(t, err)
	}
	serve := func(t *testing.T, format string) (string, func() string) {
		got := &arrivals{}
		server := httptest.NewServer(got)
		t.Cleanup(server.Close)
		return fmt.Sprintf(format, server.URL), got.String
	}
	for name, start := range map[string]func(t *testing.T) (to string, arrived func() string){
		"splunk": func(t *testing.T) (string, func() string) {
			return serve(t, `"SplunkDestinationConfiguration": {"HECEndpoint": %q, "HECEndpointType": "Event", "HECToken": "t"`)
		},
		"opensearch": func(t *testing.T) (string, func() string) {
			return serve(t, `"AmazonopensearchserviceDestinationConfiguration": {"RoleARN": "arn:aws:iam::000000000000:role/r",
				"ClusterEndpoint": %q, "IndexName": "i", "Username": "u", "Password": "p"`)
		},
		"kafka": startKafka,
		"stream": func(t *testing.T) (string, func() string) {
			createStream(t, "there", client.StreamSpec{})
			return fmt.Sprintf(`"StreamDestinationConfiguration": {"Endpoint": %q, "StreamName": "there"`, nodes[1].Addr()), func() string {
				var got arrivals
				for r, err := range c.ReadShard(t.Context(), "there", stream.ShardName(0), client.Horizon()) {
					must(t, err)
					got.add(r.Data)
				}
				return got.String()
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			to, arrived := start(t)
			createStream(t, name, client.StreamSpec{MaxRecordKiB: 2048})
			must(t, c.CreateDeliveryTo(t.Context(), name, name, `{`+to+`, "BufferingHints": {"SizeInMBs": 5, "IntervalInSeconds": 0},
				"ProcessingConfiguration": {"Enabled": true, "Processors": [{"Type": "Lambda", "Parameters": [
					{"ParameterName": "LambdaArn", "ParameterValue": "arn:aws:lambda:us-east-1:000000000000:function:f"}]}]}}}`))
			checkDeliveryAtTheCap(t, c, name, arrived)
		})
	}
}

func startKafka(t *testing.T) (to string, arrived func() string) {
	k, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "there"))
	must(t, err)
	t.Cleanup(k.Close)
	consumer, err := kgo.NewClient(kgo.SeedBrokers(k.ListenAddrs()...), kgo.ConsumeTopics("there"))
	must(t, err)
	t.Cleanup(consumer.Close)
	var got arrivals
	return fmt.Sprintf(`"KafkaDestinationConfiguration": {"BootstrapServers": %q, "TopicName": "there"`, k.ListenAddrs()[0]), func() string {
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		consumer.PollFetches(ctx).EachRecord(func(r *kgo.Record) { got.add(r.Value) })
		return got.String()
	}
}

// checkDeliveryAtTheCap needs a delivery stream whose source has its name, and whose first dead letter reaches the cap.
func checkDeliveryAtTheCap(t *testing.T, c *client.Client, name string, arrived func() string) {
	ctx := t.Context()
	put := func(event string, more ...string) {
		records := []client.Record{{PartitionKey: "key", Data: fmt.Appendf(nil, `{"event":%q}`, event)}}
		for _, data := range more {
			records = append(records, client.Record{PartitionKey: "key", Data: []byte(data)})
		}
		_, err := c.PutMany(ctx, name, records)
		must(t, err)
		testenv.Eventually(t, event+" arrives", func() bool { return strings.Contains(arrived(), event) })
	}
	awaitLetter := func(prefix string) {
		testenv.EventuallyNoError(t, "the cluster has the dead letter "+prefix, func() error {
			var got []string
			for l, err := range c.DeadLetters(ctx, name) {
				if err != nil {
					return err
				}
				got = append(got, l.Bucket+string(l.Data))
			}
			if len(got) != 1 || !strings.HasPrefix(got[0], prefix) {
				return fmt.Errorf("the dead letters are %.20q", got)
			}
			return nil
		})
	}
	testenv.Eventually(t, "delivery begins", func() bool {
		d, err := c.DescribeDelivery(ctx, name)
		return err == nil && d.Status == client.StatusActive
	})
	put("first", strings.Repeat("x", 1<<20+1000)) // too large for Kafka and the stream, and not JSON for the others
	awaitLetter("xxx")

	put("second", "unfit")
	testenv.Eventually(t, "the shard waits at the cap", func() bool {
		d, err := c.DescribeDelivery(ctx, name)
		return err == nil && strings.Contains(fmt.Sprintf("%+v", d.Node), "delivery waits")
	})
	objects, err := c.ErrorObjects(ctx, name, client.FailedRecords{})
	must(t, err)
	_, err = c.DiscardErrorObjects(ctx, name, objects[0].Name)
	must(t, err)
	awaitLetter("unfit")
	put("third")
	if got := arrived(); strings.Count(got, "first") != 1 || strings.Count(got, "second") != 1 {
		t.Errorf("arrived: %.500q", got)
	}
}
