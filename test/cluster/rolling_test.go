//go:build faults

package cluster

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/kinesis"
	"github.com/aws/aws-sdk-go-v2/service/kinesis/types"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// sdk is an AWS client as everybody has it, retries included. Its connections go
// to any node that takes them, as those of a name with three addresses do.
func (c *cluster) sdk() *kinesis.Client {
	var dialer net.Dialer
	transport := &http.Transport{DialContext: func(ctx context.Context, _, _ string) (conn net.Conn, err error) {
		for _, n := range c.random.Perm(founders) {
			if conn, err = dialer.DialContext(ctx, "tcp", addr(n+1, awsPort)); err == nil {
				return conn, nil
			}
		}
		return nil, err
	}}
	c.t.Cleanup(transport.CloseIdleConnections)
	return kinesis.New(kinesis.Options{
		BaseEndpoint: aws.String("http://any-node.test"), Region: "us-east-1", HTTPClient: testenv.SDKClient{Client: &http.Client{Transport: transport}},
		Credentials: credentials.NewStaticCredentialsProvider("any", "any", ""),
	})
}

// callers use the AWS SDK until they are stopped. No call of theirs may fail.
type callers struct {
	all    sync.WaitGroup
	cancel context.CancelFunc
	calls  atomic.Int64
	again  atomic.Int64 // records of batches that were refused
}

func (c *cluster) callers() *callers {
	s := c.sdk()
	ctx, cancel := context.WithCancel(c.t.Context())
	all := &callers{cancel: cancel}
	c.t.Cleanup(all.stop)
	for i := range 6 {
		all.all.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				refused, err := sdkCall(context.WithoutCancel(ctx), s, i, n)
				if err != nil {
					c.t.Errorf("a call of the SDK failed: %v", err)
					return
				}
				all.calls.Add(1)
				all.again.Add(int64(refused))
				time.Sleep(upTo(c.random, pace))
			}
		})
	}
	return all
}

func (a *callers) stop() {
	a.cancel()
	a.all.Wait()
}

func (a *callers) String() string {
	return fmt.Sprintf("%d calls of the SDK, %d records of batches were refused", a.calls.Load(), a.again.Load())
}

// TestRollingRestart restarts one node after the other as an operator does, with
// SIGTERM. No call of the AWS SDK fails.
func TestRollingRestart(t *testing.T) {
	c := found(t, nil)
	c.create(shards)
	l := c.load(pace, 1, 2, 3)
	sdk := c.callers()
	begun := time.Now()
	for n := 1; n <= founders; n++ {
		c.nodes[n].Stop()
		l.back(c.but(n)...)
		c.start(n)
		l.back(1, 2, 3)
	}
	gap := l.gap(begun, 1, 2, 3)
	sdk.stop()
	t.Logf("MEASURED rolling restart: %v; the longest time without a put on some shard was %v", sdk, gap.Round(time.Millisecond))
	l.verify(1, 2, 3)
	c.stop()
}

// sdkCall puts, by one or by ten, or reads. refused are records of a batch that the
// caller has to put again.
func sdkCall(ctx context.Context, s *kinesis.Client, caller, n int) (refused int, err error) {
	key := fmt.Sprintf("%d-%d", caller, n)
	switch caller % 3 {
	case 0:
		_, err = s.PutRecord(ctx, &kinesis.PutRecordInput{StreamName: aws.String(otherStream), PartitionKey: &key, Data: []byte(key)})
	case 1:
		in := &kinesis.PutRecordsInput{StreamName: aws.String(otherStream)}
		for i := range 10 {
			in.Records = append(in.Records, types.PutRecordsRequestEntry{PartitionKey: aws.String(fmt.Sprint(key, i)), Data: []byte(key)})
		}
		var out *kinesis.PutRecordsOutput
		if out, err = s.PutRecords(ctx, in); err == nil {
			refused = int(aws.ToInt32(out.FailedRecordCount))
		}
	default:
		var at *kinesis.GetShardIteratorOutput
		if at, err = s.GetShardIterator(ctx, &kinesis.GetShardIteratorInput{
			StreamName: aws.String(otherStream), ShardId: aws.String("shardId-000000000000"), ShardIteratorType: types.ShardIteratorTypeTrimHorizon,
		}); err == nil {
			_, err = s.GetRecords(ctx, &kinesis.GetRecordsInput{ShardIterator: at.ShardIterator, Limit: aws.Int32(100)})
		}
	}
	return refused, err
}
