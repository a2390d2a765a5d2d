package service_test

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node/testcluster"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// traffic returns a client, whose calls are unsigned if key is the zero value.
func (n *testNode) traffic(key aws.Credentials) runnelv1.TrafficServiceClient {
	sign := func(ctx context.Context, method string, req, resp any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
		if key.AccessKeyID != "" {
			h := n.signed(n.request("POST", "http://"+n.Addr()+method, ""), key, "runnel", "").Header
			ctx = metadata.AppendToOutgoingContext(ctx, "authorization", h.Get("Authorization"), "x-amz-date", h.Get("X-Amz-Date"))
		}
		return invoke(ctx, method, req, resp, conn, opts...)
	}
	conn, err := grpc.NewClient(n.Addr(), testnet.DialOption(n.t), grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithUnaryInterceptor(sign))
	if err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() { _ = conn.Close() })
	return runnelv1.NewTrafficServiceClient(conn)
}

// feed puts a record into a stream of one shard, which it creates if needed.
func (n *testNode) feed(name string) (seq stream.Sequence) {
	retryUntilOK(n.t, func(ctx context.Context) error {
		if !n.Broker().Exists(name) {
			if err := n.Broker().CreateStream(ctx, broker.StreamSpec{Name: name, Shards: 1}); err != nil {
				return err
			}
		}
		results, err := n.Broker().Put(ctx, name, oneRecord)
		if err != nil {
			return err
		}
		seq = results[0].Sequence
		return results[0].Err
	})
	return seq
}

func lagAfter(name string, sequenceNumbers ...string) *runnelv1.GetLagRequest {
	req := &runnelv1.GetLagRequest{Stream: name}
	for _, text := range sequenceNumbers {
		req.Checkpoints = append(req.Checkpoints, &runnelv1.LagCheckpoint{Shard: stream.ShardName(0), SequenceNumber: text})
	}
	return req
}

func TestTrafficFollowsRights(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		n := startNode(t, auth.Strict)
		const abroad, foreign = "000000000000/eu-west-1/open", "111111111111/us-east-1/open"
		policies := []string{`{"Statement": [{"Effect": "Allow", "Action": "kinesis:ListStreams", "Resource": "*"},
		{"Effect": "Allow", "Action": "*", "Resource": "arn:aws:kinesis:*:*:stream/open"}]}`}
		own := n.traffic(n.key(client.KeySpec{Policies: policies}))
		other := n.traffic(n.key(client.KeySpec{Policies: policies, Account: "111111111111"}))
		for _, c := range []struct {
			caller       runnelv1.TrafficServiceClient
			region, want string
		}{{own, "us-east-1", "open"}, {own, "eu-west-1", abroad}, {other, "us-east-1", foreign}} {
			retryUntilOK(t, func(ctx context.Context) error {
				for _, name := range []string{"secret", "open", abroad, foreign} {
					n.feed(name)
				}
				resp, err := c.caller.ListTraffic(metadata.AppendToOutgoingContext(ctx, wire.ListRegion, c.region), &runnelv1.ListTrafficRequest{})
				if len(resp.GetStreams()) == 0 {
					return fmt.Errorf("no traffic in %s: %v", c.want, err)
				}
				if len(resp.Streams) != 1 || resp.Streams[0].Name != c.want {
					t.Errorf("got %v, want only %s", resp, c.want)
				}
				return nil
			})
		}
		for name, want := range map[string]codes.Code{
			"open": codes.OK, abroad: codes.OK, "secret": codes.PermissionDenied, foreign: codes.PermissionDenied,
			"000000000000/eu-west-2/open": codes.NotFound, "no name": codes.InvalidArgument,
		} {
			_, trafficErr := own.GetTraffic(t.Context(), &runnelv1.GetTrafficRequest{Stream: name})
			_, lagErr := own.GetLag(t.Context(), lagAfter(name, ""))
			if status.Code(trafficErr) != want || status.Code(lagErr) != want {
				t.Errorf("%s: got %v and %v, want %v", name, trafficErr, lagErr, want)
			}
		}
	})
}

func TestLagOfCheckpoints(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		n := startNode(t, auth.Off)
		c := n.traffic(aws.Credentials{})
		first, _, last := n.feed("s"), n.feed("s"), n.feed("s")
		older := first
		older.CreatedSec--
		req := lagAfter("s", "", first.String(), last.String(), stream.EndingSequence(last.CreatedSec, last.ArrivedSec, 0).String(), older.String(), "LATEST")
		req.Checkpoints = append(req.Checkpoints, &runnelv1.LagCheckpoint{Shard: stream.ShardName(1)}, &runnelv1.LagCheckpoint{})
		resp, err := c.GetLag(t.Context(), req)
		var got []string
		for _, lag := range resp.GetLags() {
			if lag.Foreign {
				got = append(got, "foreign")
			} else {
				got = append(got, fmt.Sprint(lag.Records, lag.Problem))
			}
		}
		if want := []string{"3", "2", "0", "0", "foreign", "foreign", "foreign", "foreign"}; !slices.Equal(got, want) {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
		later, beyond := last, last
		later.ArrivedSec++
		beyond.Position += 1 << 40
		for seq, want := range map[stream.Sequence]bool{first: true, last: true, later: false, beyond: false} {
			req := lagAfter("s", seq.String())
			req.Verify = true
			if resp, err := c.GetLag(t.Context(), req); err != nil || resp.Lags[0].RecordExists != want {
				t.Errorf("verify %v: got %v, %v; want %v", seq, resp, err, want)
			}
		}
		if stats := n.Broker().ShardStats()[0]; stats.OutRecords != 0 || stats.IteratorAgeMs != 0 {
			t.Errorf("measuring lag counted as a read: %+v", stats)
		}
		if _, err := c.GetLag(t.Context(), lagAfter("s", make([]string, 1001)...)); status.Code(err) != codes.InvalidArgument {
			t.Errorf("1,001 checkpoints: %v", err)
		}
	})
}

func TestTrafficOnThreeNodes(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		nodes := testcluster.StartCluster(t, 3)
		first := &testNode{Node: nodes[0], t: t}
		checkpoint := lagAfter("s", first.feed("s").String())
		for _, n := range nodes {
			c := (&testNode{Node: n, t: t}).traffic(aws.Credentials{})
			retryUntilOK(t, func(ctx context.Context) error {
				first.feed("s")
				if resp, err := c.GetTraffic(ctx, &runnelv1.GetTrafficRequest{Stream: "s"}); len(resp.GetShards()) != 1 || len(resp.MissingNodes) > 0 {
					return fmt.Errorf("traffic at %s: %v, %v", n.ID(), resp, err)
				}
				if resp, err := c.GetLag(ctx, checkpoint); err != nil || resp.Lags[0].Records == 0 {
					return fmt.Errorf("lag at %s: %v, %v", n.ID(), resp, err)
				}
				return nil
			})
		}
		stopped, c := nodes[2].ID(), first.traffic(aws.Credentials{})
		nodes[2].Stop()
		retryUntilOK(t, func(ctx context.Context) error {
			if resp, err := c.ListTraffic(ctx, &runnelv1.ListTrafficRequest{}); !slices.Equal(resp.GetMissingNodes(), []string{stopped}) {
				return fmt.Errorf("after %s has stopped: %v, %v", stopped, resp, err)
			}
			return nil
		})
	})
}
