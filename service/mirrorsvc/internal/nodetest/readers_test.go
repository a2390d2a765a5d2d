package nodetest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/consumer"
	"github.com/runnel-io/runnel/client/producer"
	"github.com/runnel-io/runnel/internal/testkit/testbroker"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/node/testcluster"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

// readCopy is a copy named "s" that the test fills by itself, on three nodes.
type readCopy struct {
	*testbroker.Copy
	t      *testing.T
	node   *testcluster.Node
	baseMs int64
}

func newReadCopy(t *testing.T, foreign bool) *readCopy {
	n := testcluster.StartCluster(t, 3)[0]
	return &readCopy{testbroker.NewCopy(t, n.Broker(), "s", 3, foreign), t, n, time.Now().Add(-time.Hour).UnixMilli()}
}

func (c *readCopy) check(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func TestConsoleFindsTheSourcesNumbers(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		c := newReadCopy(t, true)
		conn, err := grpc.NewClient(c.node.Addr(), testnet.DialOption(t), grpc.WithTransportCredentials(insecure.NewCredentials()))
		c.check(err)
		defer conn.Close()
		browse := runnelv1.NewBrowseServiceClient(conn)
		lag := func(shard, number string) *runnelv1.CheckpointLag {
			resp, err := runnelv1.NewTrafficServiceClient(conn).GetLag(t.Context(), &runnelv1.GetLagRequest{
				Stream: "s", Verify: true, Checkpoints: []*runnelv1.LagCheckpoint{{Shard: shard, SequenceNumber: number}},
			})
			c.check(err)
			return resp.Lags[0]
		}
		for index := range uint32(3) {
			c.Append(index, c.baseMs, "a", "b", "c", "d")
			shard, second := stream.ShardName(index), testbroker.ForeignNumber(index, 2)
			call, err := browse.BrowseRecords(t.Context(), &runnelv1.BrowseRecordsRequest{
				Stream: "s", Shard: shard, Start: &runnelv1.BrowseRecordsRequest_Sequence{Sequence: second},
			})
			c.check(err)
			page, err := call.Recv()
			if c.check(err); len(page.Records) != 3 || page.Records[0].PartitionKey != "b" || page.Records[0].ArrivedMs != c.baseMs {
				t.Fatalf("browsing from the second record: %v", page)
			}
			own := page.Records[0].Sequence
			if r, err := browse.GetRecord(t.Context(), &runnelv1.GetRecordRequest{Stream: "s", Sequence: own}); string(r.GetRecord().GetData()) != "b" {
				t.Errorf("the second record: %v, %v", r, err)
			}
			for number, exists := range map[string]bool{second: true, own: true, strings.TrimSuffix(second, "0") + "5": false} {
				if got := lag(shard, number); got.Records != 2 || got.RecordExists != exists || got.AgeMs < time.Hour.Milliseconds() {
					t.Errorf("lag after %s: %v", number, got)
				}
			}
			if got := lag(shard, stream.Sequence{Shard: index, Position: 3}.String()); got.Records != 1 {
				t.Errorf("lag after a bare position: %v", got)
			}
			if got := lag(shard, "7"); !got.Foreign {
				t.Errorf("lag after another stream's number: %v", got)
			}
			if got := lag(shard, testbroker.ForeignNumber(index, 5)); got.Foreign || !strings.Contains(got.Problem, "not yet copied") {
				t.Errorf("lag after a record that is not copied: %v", got)
			}
		}
	})
}

func TestGoClientReadsACopyThroughItsPromotion(t *testing.T) {
	testbroker.EachSource(t, testnet.Simulate, func(t *testing.T, foreign bool) {
		c := newReadCopy(t, foreign)
		user := c.node.Client(t)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		follower, err := user.Follow(ctx, "s", client.Horizon())
		c.check(err)
		defer follower.Close()
		member, err := consumer.New(user, "s", "group")
		c.check(err)
		consumed := make(chan string, 100)
		go func() {
			defer close(consumed)
			if err := member.Run(ctx, func(_ context.Context, r consumer.Record) error { consumed <- string(r.Data); return nil }); ctx.Err() == nil {
				t.Error(err)
			}
		}()
		wantNext := func(want string) {
			t.Helper()
			got := []string{<-consumed}
			for len(got) == 1 {
				batch, err := follower.Next(ctx)
				c.check(err)
				for r := range batch.Records() {
					got = append(got, string(r.Data))
				}
			}
			if !slices.Equal(got, []string{want, want}) {
				t.Fatalf("the consumer and the follower got %q, want %q", got, want)
			}
		}
		for parent, child := range []uint32{7, 5, 3} {
			c.Append(uint32(parent), c.baseMs-int64(parent), fmt.Sprint(parent))
			c.Split(uint32(parent), child)
			c.Append(child+1, c.baseMs, fmt.Sprint(child))
			wantNext(fmt.Sprint(parent))
			wantNext(fmt.Sprint(child))
		}

		p, err := producer.New(user, "s", producer.Config{})
		c.check(err)
		produce := func() error {
			result := make(chan error, 1)
			c.check(p.Put(ctx, client.Record{PartitionKey: "k", Data: []byte("put")}, func(r producer.Result) { result <- r.Err }))
			return <-result
		}
		wantRejected := func() {
			t.Helper()
			began := time.Now()
			_, err := user.Put(ctx, "s", client.Record{PartitionKey: "k"})
			for _, err := range []error{err, produce()} {
				if stream.CodeOf(err) != stream.CodeInUse || !strings.Contains(err.Error(), "mirror") || time.Since(began) > time.Second {
					t.Errorf("after %v: %v", time.Since(began), err)
				}
			}
		}
		wantRejected()
		c.Promote()
		c.check(produce())
		wantNext("put")
		c.check(c.node.Broker().Mirrors().StopWrites(ctx, c.ID, ""))
		wantRejected()
		_ = p.Close(ctx) // it repeats the rejections
		cancel()
		for extra := range consumed {
			t.Errorf("the consumer also got %q", extra)
		}
	})
}

// Change capture and SQL outputs write through outboxes.
func TestOutboxHoldsItsRecordsWhileAStreamIsReadOnly(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		n := testbroker.Start(t, func(c *broker.Config) { c.DataGroups = 1 })
		c := testbroker.NewCopy(t, n.Broker, "s", 1, false)
		allow := func() { n.Must(n.Broker.Mirrors().AllowWrites(t.Context(), c.ID, "")) }
		for i, release := range []func(){c.Promote, allow} {
			_, err := n.KV.Commit(t.Context(), "p", kv.Txn{Emit: []kv.Event{{Stream: "s", PartitionKey: "k", Data: fmt.Append(nil, i)}}})
			n.Must(err)
			time.Sleep(time.Minute)
			before := len(n.Records("s"))
			release()
			time.Sleep(time.Minute)
			if after := len(n.Records("s")); before != i || after != i+1 {
				t.Fatalf("round %d: %d records while the stream was read-only, and %d afterwards", i, before, after)
			}
			n.Must(n.Broker.Mirrors().StopWrites(t.Context(), c.ID, ""))
		}
	})
}
