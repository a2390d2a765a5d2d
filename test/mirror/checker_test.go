//go:build faults

package mirror

// The checker reads through the Kinesis API, and shares no code with mirrors or "runnel mirror verify".

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/kinesis"
	"github.com/aws/aws-sdk-go-v2/service/kinesis/types"

	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// contents is what a client can see of a stream.
type contents struct {
	retentionHours int32
	shards         map[string]shard // by ID
}

type shard struct {
	lineage lineage
	records []record
}

type lineage struct {
	firstHash, lastHash, parent, adjacent string
	closed                                bool
}

type record struct {
	number, key, data string
	arrivedMs         int64
}

func (r record) String() string {
	return fmt.Sprintf("{%s at %d, key %q, %d bytes %.40q}", r.number, r.arrivedMs, r.key, len(r.data), r.data)
}

func (c *contents) count() (records int) {
	for _, s := range c.shards {
		records += len(s.records)
	}
	return records
}

// readStream reads all shards of a stream from their oldest records.
func readStream(ctx context.Context, c *kinesis.Client, name string) (*contents, error) {
	summary, err := c.DescribeStreamSummary(ctx, &kinesis.DescribeStreamSummaryInput{StreamName: &name})
	if err != nil {
		return nil, err
	}
	all := &contents{aws.ToInt32(summary.StreamDescriptionSummary.RetentionPeriodHours), map[string]shard{}}
	for input := (&kinesis.ListShardsInput{StreamName: &name}); ; {
		page, err := c.ListShards(ctx, input)
		if err != nil {
			return nil, err
		}
		for _, s := range page.Shards {
			records, err := readShard(ctx, c, name, *s.ShardId)
			if err != nil {
				return nil, fmt.Errorf("read %s: %w", *s.ShardId, err)
			}
			all.shards[*s.ShardId] = shard{records: records, lineage: lineage{
				firstHash: *s.HashKeyRange.StartingHashKey, lastHash: *s.HashKeyRange.EndingHashKey,
				parent: aws.ToString(s.ParentShardId), adjacent: aws.ToString(s.AdjacentParentShardId),
				closed: s.SequenceNumberRange.EndingSequenceNumber != nil,
			}}
		}
		if page.NextToken == nil {
			return all, nil
		}
		input = &kinesis.ListShardsInput{NextToken: page.NextToken}
	}
}

func readShard(ctx context.Context, c *kinesis.Client, name, id string) (records []record, err error) {
	start, err := c.GetShardIterator(ctx, &kinesis.GetShardIteratorInput{
		StreamName: &name, ShardId: &id, ShardIteratorType: types.ShardIteratorTypeTrimHorizon,
	})
	if err != nil {
		return nil, err
	}
	for iterator := start.ShardIterator; iterator != nil; {
		page, err := c.GetRecords(ctx, &kinesis.GetRecordsInput{ShardIterator: iterator})
		if err != nil {
			return nil, err
		}
		for _, r := range page.Records {
			// Times travel as fractions of a second, which are not exact.
			arrived := r.ApproximateArrivalTimestamp.Round(time.Millisecond)
			records = append(records, record{*r.SequenceNumber, aws.ToString(r.PartitionKey), string(r.Data), arrived.UnixMilli()})
		}
		if len(page.Records) == 0 && aws.ToInt64(page.MillisBehindLatest) == 0 {
			break
		}
		iterator = page.NextShardIterator
	}
	return records, nil
}

// compare returns the first difference between a stream and its copy.
func compare(source, copied *contents) error {
	if source.retentionHours != copied.retentionHours {
		return fmt.Errorf("the copy keeps records for %d hours, the source for %d", copied.retentionHours, source.retentionHours)
	}
	ids := slices.Sorted(maps.Keys(source.shards))
	if got := slices.Sorted(maps.Keys(copied.shards)); !slices.Equal(got, ids) {
		return fmt.Errorf("the copy has the shards %v, the source %v", got, ids)
	}
	for _, id := range ids {
		want, got := source.shards[id], copied.shards[id]
		for i := range min(len(got.records), len(want.records)) {
			if got.records[i] != want.records[i] {
				return fmt.Errorf("%s: record %d is %v in the copy and %v at the source", id, i, got.records[i], want.records[i])
			}
		}
		if len(got.records) != len(want.records) {
			return fmt.Errorf("%s has %d records in the copy and %d at the source", id, len(got.records), len(want.records))
		}
		if got.lineage != want.lineage {
			return fmt.Errorf("%s is %+v in the copy and %+v at the source", id, got.lineage, want.lineage)
		}
	}
	return nil
}

// awaitEqual waits until a stream that has records is the same on both sides, and returns it.
func awaitEqual(t testing.TB, source, target *kinesis.Client, name string) (copied *contents) {
	t.Helper()
	testenv.Within(t, timeout, "the copy of "+name+" equals its source", func() error {
		original, err := readStream(t.Context(), source, name)
		if err == nil {
			copied, err = readStream(t.Context(), target, name)
		}
		if err == nil {
			err = compare(original, copied)
		}
		if err != nil {
			retry.Sleep(t.Context(), 500*time.Millisecond) // reading everything is expensive
		}
		return err
	})
	if copied.count() == 0 {
		t.Fatalf("stream %s is empty, so the comparison proves nothing", name)
	}
	return copied
}

func TestCheckerFindsDifferences(t *testing.T) {
	a, b := record{"1", "k", "a", 10}, record{"2", "k", "b", 11}
	stream := func(records ...record) *contents { return &contents{24, map[string]shard{"s": {records: records}}} }
	must(t, compare(stream(a, b), stream(a, b)))
	for name, copied := range map[string]*contents{
		"lost":       stream(a),
		"repeated":   stream(a, b, b),
		"reordered":  stream(b, a),
		"renumbered": stream(a, record{"3", "k", "b", 11}),
		"restamped":  stream(a, record{"2", "k", "b", 12}),
		"retention":  {48, stream(a, b).shards},
		"lineage":    {24, map[string]shard{"s": {lineage{parent: "p"}, []record{a, b}}}},
		"more":       {24, map[string]shard{"s": {records: []record{a, b}}, "t": {}}},
	} {
		if compare(stream(a, b), copied) == nil {
			t.Errorf("%s: no difference was found", name)
		}
	}
}
