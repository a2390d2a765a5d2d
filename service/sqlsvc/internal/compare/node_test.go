//go:build real && linux

package compare

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/processes"
)

// A node is a runnel process with a client.
type node struct {
	process
	*client.Client
	endpoint string // of the AWS API
}

// startNode starts a node that has the given streams, with one shard each.
func startNode(t testing.TB, streams ...string) node {
	dev := processes.StartDev(t, processes.Runnel(t))
	c, err := client.New(dev.GRPC)
	must(t, err)
	n := node{process{t, dev.PID()}, c, dev.URL()}
	t.Cleanup(func() { _ = n.Close() })
	for _, name := range streams {
		must(t, n.CreateStream(t.Context(), name, client.StreamSpec{}))
		_, err := n.WaitActive(t.Context(), name)
		must(t, err)
	}
	return n
}

// measureNode runs a workload as an application on a backlog, and checks its output. It counts all
// CPU time of the node from the application's start: reading the source stream, committing
// checkpoints, and storing and serving the output stream.
func measureNode(t testing.TB, w workload, rounds int, want digest) (rowsPerCPUSecond, residentMiB float64) {
	n := startNode(t, "events", "results")
	for round := range rounds {
		n.putLines(appendEvents(nil, round*w.rows, w.rows))
	}
	n.putLines(appendEvents(nil, 2*rounds*w.rows, 1)) // a much later row closes the last window

	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	results, err := n.Follow(ctx, "results", client.Horizon())
	must(t, err)
	defer results.Close()
	before := n.stat().CPUTime()
	n.startApplication(w)
	var got digest
	for got.lines < want.lines {
		batch, err := results.Next(ctx)
		must(t, err)
		for record := range batch.Records() {
			if got.lines < want.lines { // the extra row may have a result
				got.add(record.Data)
			}
		}
	}
	if got != want {
		t.Fatalf("the application's output is %+v and Flink's is %+v", got, want)
	}
	return float64(rounds*w.rows) / (n.stat().CPUTime() - before), n.residentMiB()
}

func (n node) putLines(lines []byte) {
	var records []client.Record
	for line := range bytes.Lines(lines) {
		records = append(records, client.Record{PartitionKey: "any", Data: line})
	}
	for batch := range slices.Chunk(records, 500) {
		results, err := n.PutBatch(n.t.Context(), "events", batch)
		must(n.t, err)
		for _, result := range results {
			must(n.t, result.Err)
		}
	}
}

type object = map[string]any

func (n node) startApplication(w workload) {
	stream := func(name string) object {
		return object{"ResourceARN": "arn:aws:kinesis:us-east-1:000000000000:stream/" + name, "RoleARN": "arn:aws:iam::000000000000:role/any"}
	}
	var columns []object
	for _, c := range jsonSchema(w.input).Columns {
		columns = append(columns, object{"Name": c.Name, "Mapping": c.Mapping, "SqlType": c.Type})
	}
	asJSON := object{"RecordFormatType": "JSON"}
	n.call("CreateApplication", object{
		"ApplicationName": w.name,
		"ApplicationCode": "CREATE STREAM EVENTS_001 (" + w.input + `);
			CREATE PUMP EVENT_TIME AS INSERT INTO EVENTS_001 SELECT STREAM TO_TIMESTAMP(TS) AS ROWTIME, * FROM SOURCE_001;` + w.runnelScript(),
		"Inputs": []object{{
			"NamePrefix": "SOURCE", "KinesisStreamsInput": stream("events"),
			"InputSchema": object{"RecordFormat": asJSON, "RecordColumns": columns},
		}},
		"Outputs": []object{{"Name": "RESULTS", "KinesisStreamsOutput": stream("results"), "DestinationSchema": asJSON}},
	})
	n.call("StartApplication", object{
		"ApplicationName":     w.name,
		"InputConfigurations": []object{{"Id": "1.1", "InputStartingPositionConfiguration": object{"InputStartingPosition": "TRIM_HORIZON"}}},
	})
}

func (n node) call(operation string, input object) {
	body, err := json.Marshal(input)
	must(n.t, err)
	request, err := http.NewRequestWithContext(n.t.Context(), http.MethodPost, n.endpoint, bytes.NewReader(body))
	must(n.t, err)
	request.Header = http.Header{"Content-Type": {"application/x-amz-json-1.1"}, "X-Amz-Target": {"KinesisAnalytics_20150814." + operation}}
	keys, hash := aws.Credentials{AccessKeyID: "any", SecretAccessKey: "any"}, fmt.Sprintf("%x", sha256.Sum256(body))
	must(n.t, v4.NewSigner().SignHTTP(n.t.Context(), keys, request, hash, "kinesisanalytics", "us-east-1", time.Now()))
	response, err := http.DefaultClient.Do(request)
	must(n.t, err)
	defer response.Body.Close()
	if body, err = io.ReadAll(response.Body); err != nil || response.StatusCode != http.StatusOK {
		n.t.Fatalf("%s: %v, %s", operation, err, body)
	}
}
