//go:build faults

package tier

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/kinesis"
	"github.com/aws/aws-sdk-go-v2/service/kinesis/types"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

const recordBytes = 4 << 10

// history is a stream and the records that it has acknowledged. A put whose outcome is unknown is
// repeated, so the stream may hold more.
type history struct {
	name, region string
	shards       int
	acked        map[string]int // record numbers by sequence number
}

func (c *cluster) create(t *testing.T, name, region string, shards int) *history {
	c.must(t, "stream", "create", name, "--region", region, "--shards", strconv.Itoa(shards), "--if-not-exists")
	return &history{name, region, shards, map[string]int{}}
}

func (h *history) marker() []byte { return []byte(`"stream":"` + h.name + `"`) }

func (h *history) payload(n int) []byte {
	noise := make([]byte, recordBytes*3/4)
	_, _ = rand.NewChaCha8([32]byte{byte(n), byte(n >> 8), byte(n >> 16)}).Read(noise)
	return fmt.Appendf(nil, `{"n":%d,%s,"pad":"%s"}`+"\n", n, h.marker(), base64.StdEncoding.EncodeToString(noise))
}

func (c *cluster) put(t *testing.T, h *history, batches int) {
	t.Helper()
	api := c.kinesis(h.region)
	for range batches {
		first, in := len(h.acked), &kinesis.PutRecordsInput{StreamName: &h.name}
		for n := first; n < first+100; n++ {
			in.Records = append(in.Records, types.PutRecordsRequestEntry{PartitionKey: new(strconv.Itoa(n)), Data: h.payload(n)})
			c.toEvict += float64(len(c.nodes) * len(in.Records[n-first].Data))
		}
		testenv.Within(t, timeout, "a put succeeds", func() error {
			out, err := api.PutRecords(t.Context(), in)
			if err != nil || *out.FailedRecordCount > 0 {
				return fmt.Errorf("records failed: %w", err)
			}
			for i, r := range out.Records {
				h.acked[*r.SequenceNumber] = first + i
			}
			return nil
		})
	}
}

func shardName(i int) *string { return new(fmt.Sprintf("shardId-%012d", i)) }

var horizon = types.StartingPosition{Type: types.ShardIteratorTypeTrimHorizon}

func (c *cluster) iterator(ctx context.Context, h *history, shard int, from types.StartingPosition) (*string, error) {
	out, err := c.kinesis(h.region).GetShardIterator(ctx, &kinesis.GetShardIteratorInput{
		StreamName: &h.name, ShardId: shardName(shard), ShardIteratorType: from.Type, StartingSequenceNumber: from.SequenceNumber, Timestamp: from.Timestamp,
	})
	if err != nil {
		return nil, err
	}
	return out.ShardIterator, nil
}

// drain reads from an iterator to the end of the shard.
func (c *cluster) drain(ctx context.Context, h *history, iterator *string) (all []types.Record, err error) {
	api := c.kinesis(h.region)
	for {
		out, err := api.GetRecords(ctx, &kinesis.GetRecordsInput{ShardIterator: iterator, Limit: new(int32(333))})
		if errors.Is(err, net.ErrClosed) {
			continue // the SDK closed its own connection; its default retryer would repeat the call
		}
		if err != nil || len(out.Records) == 0 && *out.MillisBehindLatest == 0 {
			return all, err
		}
		all, iterator = append(all, out.Records...), out.NextShardIterator
	}
}

func (c *cluster) tryRead(ctx context.Context, h *history, shard int, from types.StartingPosition) ([]types.Record, error) {
	iterator, err := c.iterator(ctx, h, shard, from)
	if err != nil {
		return nil, err
	}
	return c.drain(ctx, h, iterator)
}

func (c *cluster) read(t *testing.T, h *history, shard int, from types.StartingPosition) (all []types.Record) {
	t.Helper()
	testenv.Within(t, timeout, "a read succeeds", func() (err error) {
		all, err = c.tryRead(t.Context(), h, shard, from)
		return err
	})
	return all
}

// verify checks that a stream has every acknowledged record once, unchanged and in order. It
// returns the number of all its records.
func (c *cluster) verify(t *testing.T, h *history) (total int) {
	t.Helper()
	found := 0
	for shard := range h.shards {
		last := -1
		for _, r := range c.read(t, h, shard, horizon) {
			total++
			n, acked := h.acked[*r.SequenceNumber]
			if !acked {
				continue
			}
			if n <= last || !bytes.Equal(r.Data, h.payload(n)) {
				t.Fatalf("%s, shard %d: record %d follows %d and holds %.40s", h.name, shard, n, last, r.Data)
			}
			last, found = n, found+1
		}
	}
	if found != len(h.acked) {
		t.Fatalf("%s has %d of %d acknowledged records", h.name, found, len(h.acked))
	}
	return total
}

func sameRecords(t *testing.T, what any, got, want []types.Record) {
	t.Helper()
	if !slices.EqualFunc(got, want, func(a, b types.Record) bool {
		return *a.SequenceNumber == *b.SequenceNumber && *a.PartitionKey == *b.PartitionKey && bytes.Equal(a.Data, b.Data) &&
			a.ApproximateArrivalTimestamp.Equal(*b.ApproximateArrivalTimestamp)
	}) {
		t.Fatalf("%v: got %d records that are not the %d expected", what, len(got), len(want))
	}
}
