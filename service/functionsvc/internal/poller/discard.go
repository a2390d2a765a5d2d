package poller

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"time"

	"github.com/google/uuid"

	"github.com/runnel-io/runnel/internal/aws/messaging"
	"github.com/runnel-io/runnel/service/functionsvc/internal/store"
)

// Values of a report's condition.
const (
	retriesExhausted = "RetryAttemptsExhausted"
	ageExceeded      = "RecordAgeExceeded"
	sizeExceeded     = "MaximumPayloadSizeExceeded"
)

// loss describes records that a lane gives up on.
type loss struct {
	condition string
	failure   *failedBatch
	count     int
	records   []record // all of a batch, or the first and the last of a window
	event     []record // the records in the event that failed
}

func (l *lane) discard(batch []record, condition string) (finished int, err error) {
	if err := l.giveUp(loss{condition, l.current(), len(batch), batch, batch}); err != nil {
		return 0, err
	}
	return len(batch), nil
}

func (l *lane) discardWindow(condition string) error {
	w := l.window
	return l.giveUp(loss{condition, &w.final, w.records, []record{w.first, w.last}, nil})
}

// giveUp succeeds only once the failure destination, if there is one, has the report.
func (l *lane) giveUp(lost loss) error {
	if l.def.OnFailure != "" {
		ctx, cancel := context.WithTimeout(l.invoking, time.Minute)
		defer cancel()
		l.discardedMs = cmp.Or(l.discardedMs, l.env.Now().UnixMilli())
		if err := l.mappings.SendReport(ctx, l.def, l.function.Load().Bound, l.reportKey(lost.records), l.report(lost)); err != nil {
			return err
		}
	}
	l.counters.discarded.Add(uint64(lost.count))
	l.warn("an event source mapping discarded records", "shard", l.lease.Shard, "first", lost.records[0].sequence(), "records", lost.count, "condition", lost.condition)
	return nil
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

// report returns Lambda's invocation record. Only a bucket also gets the event, as a string.
func (l *lane) report(lost loss) []byte {
	type object = map[string]any
	timestamp := func(ms int64) string { return time.UnixMilli(ms).UTC().Format("2006-01-02T15:04:05.000Z") }
	first, last, failure := lost.records[0], lost.records[len(lost.records)-1], lost.failure
	report := object{
		"version": "1.0", "timestamp": timestamp(l.discardedMs),
		"requestContext": object{
			"requestId": cmp.Or(failure.requestID, uuid.NewString()), "functionArn": l.def.Function.ARN(),
			"condition": lost.condition, "approximateInvokeCount": max(failure.attempts, 1), // Lambda never reports 0
		},
		"KinesisBatchInfo": object{
			"streamArn": l.def.StreamARN, "shardId": l.lease.Shard, "batchSize": lost.count,
			"startSequenceNumber": first.sequence(), "approximateArrivalOfFirstRecord": timestamp(first.arrivedMs),
			"endSequenceNumber": last.sequence(), "approximateArrivalOfLastRecord": timestamp(last.arrivedMs),
		},
	}
	if !messaging.Is(l.def.OnFailure) {
		report["payload"] = string(l.payload(lost.event))
	}
	if lost.condition == retriesExhausted {
		response := object{"statusCode": 200, "executedVersion": cmp.Or(failure.version, store.Latest), "functionError": nil}
		if failure.unhandled {
			response["functionError"] = "Unhandled"
		}
		report["responseContext"] = response
	}
	text, _ := json.Marshal(report) // strings and integers always encode
	return text
}
