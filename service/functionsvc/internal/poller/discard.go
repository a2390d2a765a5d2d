package poller

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"time"

	"github.com/google/uuid"

	"github.com/runnel-io/runnel/service/functionsvc/internal/store"
)

// discard gives up on a batch, but only once its report is in the failure bucket, if there is one.
func (l *lane) discard(batch []record, condition string) (finished int, err error) {
	if l.def.OnFailure != "" {
		ctx, cancel := context.WithTimeout(l.invoking, time.Minute)
		defer cancel()
		if err := l.mappings.PutReport(ctx, l.def, l.reportKey(batch), l.report(batch, condition)); err != nil {
			return 0, err
		}
	}
	l.counters.discarded.Add(uint64(len(batch)))
	l.warn("an event source mapping discarded records", "shard", l.lease.Shard, "first", batch[0].sequence(), "records", len(batch), "condition", condition)
	return len(batch), nil
}

// reportKey has Lambda's form but depends only on the batch, so that a repeated report leaves one object.
func (l *lane) reportKey(batch []record) string {
	var positions []byte
	for _, r := range batch {
		positions = binary.AppendUvarint(positions, uint64(r.position))
	}
	arrived := time.UnixMilli(batch[0].arrivedMs).UTC()
	return fmt.Sprintf("%s/%s.%02d.%02d-%s", l.lease.Shard, arrived.Format("2006/01/02/2006-01-02T15"), arrived.Minute(), arrived.Second(), uuid.NewSHA1(uuid.Nil, positions))
}

// report returns Lambda's invocation record, whose payload is the event as a string.
func (l *lane) report(batch []record, condition string) io.Reader {
	type object = map[string]any
	timestamp := func(ms int64) string { return time.UnixMilli(ms).UTC().Format("2006-01-02T15:04:05.000Z") }
	first, last, failure := batch[0], batch[len(batch)-1], l.current()
	report := object{
		"version": "1.0", "timestamp": timestamp(l.env.Now().UnixMilli()),
		"requestContext": object{
			"requestId": cmp.Or(failure.requestID, uuid.NewString()), "functionArn": l.def.Function.ARN(),
			"condition": condition, "approximateInvokeCount": failure.attempts,
		},
		"KinesisBatchInfo": object{
			"streamArn": l.def.StreamARN, "shardId": l.lease.Shard, "batchSize": len(batch),
			"startSequenceNumber": first.sequence(), "approximateArrivalOfFirstRecord": timestamp(first.arrivedMs),
			"endSequenceNumber": last.sequence(), "approximateArrivalOfLastRecord": timestamp(last.arrivedMs),
		},
		"payload": string(event(batch)),
	}
	if failure.attempts > 0 {
		report["responseContext"] = object{"statusCode": 200, "executedVersion": store.Latest, "functionError": "Unhandled"}
	}
	text, _ := json.Marshal(report) // strings and integers always encode
	return bytes.NewReader(text)
}
