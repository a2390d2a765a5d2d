//go:build faults

package sql

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
	"github.com/runnel-io/runnel/test/internal/processes"
)

type world struct {
	*client.Client
	t       testing.TB
	ctx     context.Context
	nodes   processes.Cluster
	buckets string
}

func start(t testing.TB, nodes int) *world {
	w := &world{t: t, ctx: t.Context(), buckets: t.TempDir()}
	w.nodes = processes.Start(t, nodes, nil, "--delivery-to", w.buckets)
	var err error
	if w.Client, err = client.New(w.nodes.Addresses()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = w.Close() })
	return w
}

// retry repeats f until it succeeds, because any call can meet an election.
func (w *world) retry(what string, f func() error) {
	w.t.Helper()
	for began := time.Now(); ; time.Sleep(min(10*time.Millisecond+time.Since(began)/10, time.Second)) {
		err := f()
		if err == nil {
			return
		}
		if time.Since(began) > 3*time.Minute {
			w.t.Fatalf("%s: %v", what, err)
		}
	}
}

// done accepts the error of a change that an earlier attempt has made.
func done(err error) error {
	if stream.CodeOf(err) == stream.CodeInUse {
		return nil
	}
	return err
}

func (w *world) createStream(name string, shards int) {
	w.retry("create "+name, func() error { return done(w.CreateStream(w.ctx, name, client.StreamSpec{Shards: shards})) })
	w.retry("wait for "+name, func() error { _, err := w.WaitActive(w.ctx, name); return err })
}

func streamNamed(name string) *runnelv1.SqlResource {
	return &runnelv1.SqlResource{Kind: &runnelv1.SqlResource_Stream{Stream: name}}
}

// define returns an application that reads JSON with the members id, k and v as S_001, and writes O.
func define(from, code string, rowtime runnelv1.SqlRowtime, to ...*runnelv1.SqlResource) *runnelv1.SqlDefinition {
	schema := &runnelv1.SqlSchema{Format: runnelv1.SqlFormat_SQL_FORMAT_JSON}
	for _, name := range []string{"id", "k", "v"} {
		schema.Columns = append(schema.Columns, &runnelv1.SqlColumn{Name: strings.ToUpper(name), Type: "BIGINT", Mapping: "$." + name})
	}
	d := &runnelv1.SqlDefinition{Code: code, Rowtime: rowtime, Input: &runnelv1.SqlInput{Source: streamNamed(from), NamePrefix: "S", Schema: schema}}
	for _, destination := range to {
		d.Outputs = append(d.Outputs, &runnelv1.SqlOutput{Name: "O", Destination: destination, Format: runnelv1.SqlFormat_SQL_FORMAT_CSV})
	}
	return d
}

func record(id, k, v int64) client.Record {
	return client.Record{PartitionKey: strconv.FormatInt(k, 10), Data: fmt.Appendf(nil, `{"id":%d,"k":%d,"v":%d}`, id, k, v)}
}

// run starts an application at the oldest record.
func (w *world) run(name string, d *runnelv1.SqlDefinition) {
	w.retry("create "+name, func() error {
		_, err := w.SQL().CreateApplication(w.ctx, &runnelv1.CreateApplicationRequest{Application: name, Definition: d})
		return done(err)
	})
	w.retry("start "+name, func() error {
		_, err := w.SQL().StartApplication(w.ctx, &runnelv1.StartApplicationRequest{Application: name, From: &runnelv1.SqlPosition{Kind: runnelv1.SqlPosition_KIND_TRIM_HORIZON}})
		return done(err)
	})
}

// metric returns the sum of a node's samples that begin with prefix, or 0 if it does not respond.
func metric(n *processes.Node, prefix string) (sum float64) {
	resp, err := (&http.Client{Timeout: 10 * time.Second}).Get("http://" + n.Admin + "/metrics")
	if err != nil {
		return 0
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body)
	for line := range strings.Lines(string(text)) {
		if fields := strings.Fields(line); strings.HasPrefix(line, prefix) {
			v, _ := strconv.ParseFloat(fields[len(fields)-1], 64)
			sum += v
		}
	}
	return sum
}
