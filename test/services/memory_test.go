//go:build faults && integration && linux

package services

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/test/internal/workload"
)

const containerMiB = 512

// TestEveryServiceBusyIn512MiB asks a node for several times its memory. A test cannot count on the
// right to create a control group, so the node gets the heap limit that it would choose in such a
// container, and the kernel's record of its peak must stay below the container's limit.
func TestEveryServiceBusyIn512MiB(t *testing.T) {
	runnel, function := processes.Runnel(t, fmt.Sprintf("GOMEMLIMIT=%dMiB", containerMiB*4/5)), workload.NewFunction(t)
	s := &scenario{t: t, buckets: t.TempDir(), started: time.Now()}
	n := processes.StartDev(t, runnel, "--log-level", "warn", "--delivery-to", s.buckets, "--functions", installFunction(t, "events", function))
	s.nodes, s.client = processes.Cluster{n}, workload.Connect(t, n.GRPC)
	s.workloads = map[string]workload.Workload{
		"stream":   workload.StartStream(t, s.nodes, "ledger", 6),
		"delivery": workload.StartDelivery(t, s.nodes, "archive", s.buckets),
		"queue":    workload.StartQueue(t, s.nodes, 4, 50),
		"SQL":      workload.StartSQL(t, s.nodes, s.buckets, 1),
		"trigger":  workload.StartTrigger(t, s.nodes, "events", function),
		"table":    workload.StartTable(t, s.nodes),
		"video":    workload.StartVideo(t, s.nodes, lightCamera),
	}
	flood := startFlood(s)
	survives := func(phase string) {
		flood.awaitProgress()
		s.together("progress", workload.Workload.AwaitProgress, withClients...)
		peak := peakMiB(t, n)
		if s.step("%s: at most %d MiB resident; %v", phase, peak, flood); peak >= containerMiB {
			t.Errorf("%s: the node would have been killed", phase)
		}
	}
	survives("requests and buffers fill the pool")
	s.untilRefused("large applications", 12, s.startLargeApplication)
	survives("compiled SQL takes most of the pool")
	subscriber := runnelv1.NewRecordServiceClient(s.dial())
	spare, closeSpare := context.WithCancel(t.Context())
	for range 100 {
		s.check(s.subscribe(spare, subscriber))
	}
	s.untilRefused("subscriptions", 9000, func(int) error { return s.subscribe(t.Context(), subscriber) })
	closeSpare() // The workloads subscribe to see their progress.
	survives("subscriptions take the rest")

	if _, err := workload.Connect(t, n.GRPC).Put(t.Context(), floodStream, client.Record{PartitionKey: "new producer"}); err != nil {
		t.Errorf("a new producer: %v", err)
	}
	for _, share := range []string{"sql", "subscriptions", "delivery", "aws_reads", "service_requests", "large_items"} {
		if count, err := n.Metric("runnel_memory_shortages_total", `share="`+share+`"`); count == 0 {
			t.Errorf("the load never filled the share %s (%v)", share, err)
		}
	}
	flood.stop()
	s.together("drain", workload.Workload.Drain, withClients...)
	s.together("check", workload.Workload.Check, withClients...)
}

func (s *scenario) dial() *grpc.ClientConn {
	conn, err := grpc.NewClient(s.nodes[0].GRPC, grpc.WithTransportCredentials(insecure.NewCredentials()))
	s.check(err)
	s.t.Cleanup(func() { _ = conn.Close() })
	return conn
}

func peakMiB(t *testing.T, n *processes.Node) int {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.PID()))
	_, peak, _ := strings.Cut(string(status), "VmHWM:")
	var kib int
	if _, err := fmt.Sscan(peak, &kib); err != nil {
		t.Fatalf("the node has ended: %v\n%s", err, n.LogTail())
	}
	return kib >> 10
}

// untilRefused requires that the node accepts some, and then refuses one with a remedy.
func (s *scenario) untilRefused(what string, most int, add func(i int) error) {
	for i := range most {
		if err := add(i); err != nil {
			if s.step("after %d %s: %v", i, what, err); i == 0 || !strings.Contains(err.Error(), "GOMEMLIMIT") {
				s.t.FailNow()
			}
			return
		}
	}
	s.t.Errorf("the node accepted %d %s", most, what)
}

// startLargeApplication starts an idle application whose short code compiles to tens of megabytes.
func (s *scenario) startLargeApplication(i int) error {
	name, columns := fmt.Sprint("large", i), make([]string, 1000)
	for c := range columns {
		columns[c] = fmt.Sprintf("c%d TYPE", c)
	}
	list := strings.Join(columns, ",")
	code := fmt.Sprintf("CREATE STREAM a (%s); CREATE STREAM b (%s);", strings.ReplaceAll(list, "TYPE", "INTEGER"), strings.ReplaceAll(list, "TYPE", "DOUBLE NOT NULL"))
	for p := range 25 {
		code += fmt.Sprintf("CREATE PUMP p%d AS INSERT INTO b SELECT STREAM * FROM a;", p)
	}
	ctx, sql := s.t.Context(), s.client.SQL()
	_, err := sql.CreateApplication(ctx, &runnelv1.CreateApplicationRequest{
		Application: name, Definition: workload.DefineApplication(idleStream, code, runnelv1.SqlRowtime_SQL_ROWTIME_ARRIVAL),
	})
	s.check(err)
	if _, err := sql.StartApplication(ctx, &runnelv1.StartApplicationRequest{Application: name}); err != nil {
		return err
	}
	testenv.EventuallyNoError(s.t, name+" runs", func() error {
		_, err := s.nodes[0].Metric("runnel_sql_state_bytes", name)
		return err
	})
	return nil
}

// subscribe opens a subscription that lasts until ctx ends. Unlike the Go client, it does not retry.
func (s *scenario) subscribe(ctx context.Context, records runnelv1.RecordServiceClient) error {
	sub, err := records.Subscribe(ctx)
	s.check(err)
	_ = sub.Send(&runnelv1.SubscribeRequest{Request: &runnelv1.SubscribeRequest_Start{Start: &runnelv1.SubscribeStart{ // Recv has the error
		Stream: idleStream, Shard: firstShard, From: &runnelv1.From{Kind: runnelv1.From_KIND_LATEST}, Credit: 1 << 20,
	}}})
	_, err = sub.Recv()
	return err
}
