package queue

import (
	"context"
	"fmt"
	"time"

	"github.com/runnel-io/runnel/client"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// Limits of one Receive.
const (
	MaxBatch = 1000
	MaxWait  = 20 * time.Second
)

const maxVisibility = 12 * time.Hour

// Record is one delivery of a record. Sequence and Place are the same in every delivery, so they can
// serve as an idempotency key.
type Record struct {
	client.StoredRecord
	// Place is the record's index within an aggregated record that Work has unpacked, and otherwise 0.
	Place int
	// Handle identifies this delivery. It expires when the record is received again, becomes a dead
	// letter or is restored.
	Handle        string
	Receives      int // 1 on the first delivery
	FirstReceived time.Time
}

func recordOf(m *runnelv1.QueueRecord) Record {
	s := m.GetSequence()
	return Record{
		StoredRecord: client.StoredRecord{
			Sequence:     stream.Sequence{CreatedSec: s.GetCreatedSec(), Position: stream.Position(s.GetPosition()), ArrivedSec: s.GetArrivedSec(), Shard: s.GetShard()},
			PartitionKey: m.GetPartitionKey(), Data: m.GetData(), ArrivedMs: m.GetArrivedMs(),
		},
		Handle: m.GetReceiptHandle(), Receives: int(m.GetReceiveCount()), FirstReceived: time.UnixMilli(m.GetFirstReceivedMs()),
	}
}

// Handles returns the receipt handles of records.
func Handles(records []Record) []string {
	handles := make([]string, len(records))
	for i := range records {
		handles[i] = records[i].Handle
	}
	return handles
}

// source has the methods that live records and dead letters share.
type source struct {
	api  runnelv1.QueueServiceClient
	name string
	dead bool
}

// DeadLetters are the records of a queue that were received too often without an acknowledgement.
// They stay until they are acknowledged or restored, or the stream's retention ends. Receiving one
// does not change its receive count.
type DeadLetters struct{ source }

// DeadLetters returns the queue's dead letters.
func (q *Queue) DeadLetters() *DeadLetters { return &DeadLetters{source{q.api, q.name, true}} }

// Restore returns received dead letters to the queue, and resets their receive counts. It returns the
// same errors as Ack.
func (d *DeadLetters) Restore(ctx context.Context, handles ...string) error {
	return d.settle(ctx, action{kind: runnelv1.QueueSettlement_ACTION_RESTORE}, handles)
}

// ReceiveOptions configures one Receive.
type ReceiveOptions struct {
	Limit      int            // up to MaxBatch records; 0 means 100
	Wait       time.Duration  // for the first record, up to MaxWait
	Visibility *time.Duration // rounded up to seconds; nil means the queue's
}

// Receive returns visible records and hides them for the visibility timeout. It may return fewer than
// are visible, and returns about 1 MiB at most, or one larger record. Records come as they are stored;
// packing.Open unpacks aggregated and compressed ones.
func (s *source) Receive(ctx context.Context, o ReceiveOptions) ([]Record, error) {
	if o.Limit < 0 || o.Limit > MaxBatch || o.Wait < 0 || o.Wait > MaxWait {
		return nil, invalid("a receive needs a limit of 0 to %d and a wait of 0s to %v, not %d and %v", MaxBatch, MaxWait, o.Limit, o.Wait)
	}
	visibility, err := visibilitySeconds(o.Visibility)
	if err != nil {
		return nil, err
	}
	resp, err := s.api.ReceiveQueueRecords(ctx, &runnelv1.ReceiveQueueRecordsRequest{
		Queue: s.name, DeadLetters: s.dead, Limit: uint32(o.Limit), WaitMs: uint32(o.Wait.Milliseconds()), VisibilityTimeoutSeconds: visibility,
	})
	if err != nil {
		return nil, err
	}
	records := make([]Record, len(resp.GetRecords()))
	for i, m := range resp.GetRecords() {
		records[i] = recordOf(m)
	}
	return records, nil
}

// Ack removes received records from the queue, durably. Repeating it succeeds. If the error is a
// *BatchError, the handles that it does not list succeeded; after any other error, any of them may have.
func (s *source) Ack(ctx context.Context, handles ...string) error {
	return s.settle(ctx, acknowledge, handles)
}

// SetVisibility hides received records for d from now, rounded up to seconds; 0 makes them visible.
// It returns the same errors as Ack.
func (s *source) SetVisibility(ctx context.Context, d time.Duration, handles ...string) error {
	if _, err := visibilitySeconds(&d); err != nil {
		return err
	}
	return s.settle(ctx, hide(d), handles)
}

// Release makes received records visible and does not count their receive. Use it for records that
// you did not try to process. It returns the same errors as Ack.
func (s *source) Release(ctx context.Context, handles ...string) error {
	return s.settle(ctx, release, handles)
}

// BatchError lists the receipt handles that failed in a call whose other handles succeeded.
type BatchError struct{ Failures []Failure }

// Failure is the error of one receipt handle.
type Failure struct {
	Index int   // among the call's handles
	Err   error // a *stream.Error
}

func (e *BatchError) Error() string {
	if len(e.Failures) == 1 {
		return e.Failures[0].Err.Error()
	}
	return fmt.Sprintf("%d receipt handles failed; the first error is: %v", len(e.Failures), e.Unwrap())
}

// Unwrap returns the first failure's error.
func (e *BatchError) Unwrap() error {
	if len(e.Failures) == 0 {
		return nil
	}
	return e.Failures[0].Err
}

// action is what a settlement does. Records with equal actions can share a call.
type action struct {
	kind    runnelv1.QueueSettlement_Action
	seconds uint32
}

var (
	acknowledge = action{kind: runnelv1.QueueSettlement_ACTION_ACKNOWLEDGE}
	release     = action{kind: runnelv1.QueueSettlement_ACTION_RELEASE}
)

func hide(d time.Duration) action {
	return action{runnelv1.QueueSettlement_ACTION_SET_VISIBILITY, ceilSeconds(d)}
}

// settle applies an action to any number of handles.
func (s *source) settle(ctx context.Context, a action, handles []string) error {
	var failures []Failure
	for first := 0; first < len(handles); first += MaxBatch {
		batch := handles[first:min(first+MaxBatch, len(handles))]
		resp, err := s.api.SettleQueueRecords(ctx, &runnelv1.SettleQueueRecordsRequest{Queue: s.name, Settlement: &runnelv1.QueueSettlement{
			Action: a.kind, VisibilityTimeoutSeconds: a.seconds, DeadLetters: s.dead, ReceiptHandles: batch,
		}})
		if err != nil {
			return err
		}
		for _, f := range resp.GetFailures() {
			if f.GetIndex() >= uint32(len(batch)) {
				return stream.Errorf(stream.CodeInternal, "invalid server response: failure %d for %d receipt handles", f.GetIndex(), len(batch))
			}
			failures = append(failures, Failure{first + int(f.GetIndex()), wire.ToError(f.GetError())})
		}
	}
	if len(failures) > 0 {
		return &BatchError{failures}
	}
	return nil
}

func ceilSeconds(d time.Duration) uint32 { return uint32((d + time.Second - 1) / time.Second) }

// visibilitySeconds validates and converts an optional visibility timeout.
func visibilitySeconds(d *time.Duration) (*uint32, error) {
	if d == nil {
		return nil, nil
	}
	if *d < 0 || *d > maxVisibility {
		return nil, invalid("the visibility timeout must be 0s to 12h, not %v", *d)
	}
	return new(ceilSeconds(*d)), nil
}
