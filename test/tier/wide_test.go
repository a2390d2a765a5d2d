//go:build faults

package tier

import (
	"bytes"
	"strconv"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/kinesis"
	"github.com/aws/aws-sdk-go-v2/service/kinesis/types"

	"github.com/runnel-io/runnel/internal/recordgen"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// wide spreads JSON events so thinly that a block, and a shard's part of an object, has about one.
func (s *scenario) wide(t *testing.T) {
	h, before := s.create(t, "wide", "us-east-1", 1000), s.store.objects(t, s.id)
	defer s.delete(t, h)
	acked, putBytes := s.putEvents(t, h, h.shards/25)
	objectBytes := func() (sum float64) {
		for name, size := range s.store.objects(t, s.id) {
			sum += float64(size - before[name])
		}
		return sum
	}
	testenv.Within(t, timeout, "the events are evicted", func() error {
		stored, local := objectBytes(), metric(t, "runnel_tier_local_bytes", s.nodes...)
		return expect(stored > putBytes/4 && local == 0, "%.0f bytes are in objects, and %.0f are local", stored, local)
	})
	for shard := range h.shards {
		for _, r := range s.read(t, h, shard, horizon) {
			if bytes.Equal(r.Data, acked[*r.SequenceNumber]) {
				delete(acked, *r.SequenceNumber)
			}
		}
	}
	check(t, expect(len(acked) == 0, "%d events are missing or changed", len(acked)))
	testenv.Within(t, timeout, "the objects are compressed", func() error { // a deposed leader's upload is removed later
		ratio := objectBytes() / putBytes
		t.Logf("%d shards: %.2f bytes in objects for each byte put", h.shards, ratio)
		return expect(ratio < 0.55, "%.2f bytes for each byte put", ratio)
	})
}

// putEvents returns the acknowledged events by sequence number, and their size.
func (c *cluster) putEvents(t *testing.T, h *history, batches int) (acked map[string][]byte, putBytes float64) {
	api, template, state := c.kinesis(h.region), recordgen.Events(), recordgen.NewState(1)
	acked = map[string][]byte{}
	for range batches {
		in := &kinesis.PutRecordsInput{StreamName: &h.name}
		for range 100 {
			state.Number, state.Time, state.Key = state.Number+1, time.Now(), strconv.FormatUint(state.Number, 10)
			in.Records = append(in.Records, types.PutRecordsRequestEntry{PartitionKey: new(state.Key), Data: template.Append(nil, state)})
		}
		testenv.Within(t, timeout, "a put succeeds", func() error {
			out, err := api.PutRecords(t.Context(), in)
			if err != nil {
				return err
			}
			for i, r := range out.Records {
				if r.SequenceNumber != nil {
					acked[*r.SequenceNumber] = in.Records[i].Data
					putBytes += float64(len(in.Records[i].Data))
				}
			}
			return expect(*out.FailedRecordCount == 0, "%d records failed", *out.FailedRecordCount)
		})
	}
	return acked, putBytes
}
