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

// Values of a report's condition.
const (
	retriesExhausted = "RetryAttemptsExhausted"
	ageExceeded      = "RecordAgeExceeded"
	sizeExceeded     = "MaximumPayloadSizeExceeded"
)

// discard gives up on a batch, but only once its report is in the failure bucket, if there is one.
func (l *lane) discard(batch []record, condition string) (finished int, err error) {
	if l.def.OnFailure != "" {
		ctx, cancel := context.WithTimeout(l.invoking, time.Minute)
		defer cancel()
		l.discardedMs = cmp.Or(l.discardedMs, l.env.Now().UnixMilli())
		if err := l.mappings.PutReport(ctx, l.def, l.reportKey(batch), l.report(batch, condition)); err != nil {
			return 0, err
		}
	}
	l.counters.discarded.Add(uint64(len(batch)))
	l.warn("an event source mapping discarded records", "shard", l.lease.Shard, "first", batch[0].sequence(), "records", len(batch), "condition", condition)
	return len(batch), nil
}

// reportKey has Lambda's form. Its last part depends only on the batch, which identifies a report that is
// repeated after a failover.
func (l *lane) reportKey(batch []record) string {
	var positions []byte
	for _, r := range batch {
		positions = binary.AppendUvarint(positions, uint64(r.position))
	}
	at := time.UnixMilli(l.discardedMs).UTC()
	return fmt.Sprintf("%s/%s.%02d.%02d-%s", l.lease.Shard, at.Format("2006/01/02/2006-01-02T15"), at.Minute(), at.Second(), uuid.NewSHA1(uuid.Nil, positions))
}

// report returns Lambda's invocation record, whose payload is the event as a string.
func (l *lane) report(batch []record, condition string) io.Reader {
	type object = map[string]any
	timestamp := func(ms int64) string { return time.UnixMilli(ms).UTC().Format("2006-01-02T15:04:05.000Z") }
	first, last, failure := batch[0], batch[len(batch)-1], l.current()
	report := object{
		"version": "1.0", "timestamp": timestamp(l.discardedMs),
		"requestContext": object{
			"requestId": cmp.Or(failure.requestID, uuid.NewString()), "functionArn": l.def.Function.ARN(),
			"condition": condition, "approximateInvokeCount": max(failure.attempts, 1), // Lambda never reports 0
		},
		"KinesisBatchInfo": object{
			"streamArn": l.def.StreamARN, "shardId": l.lease.Shard, "batchSize": len(batch),
			"startSequenceNumber": first.sequence(), "approximateArrivalOfFirstRecord": timestamp(first.arrivedMs),
			"endSequenceNumber": last.sequence(), "approximateArrivalOfLastRecord": timestamp(last.arrivedMs),
		},
		"payload": string(event(batch)),
	}
	if condition == retriesExhausted {
		response := object{"statusCode": 200, "executedVersion": store.Latest, "functionError": nil}
		if failure.unhandled {
			response["functionError"] = "Unhandled"
		}
		report["responseContext"] = response
	}
	text, _ := json.Marshal(report) // strings and integers always encode
	return bytes.NewReader(text)
}
