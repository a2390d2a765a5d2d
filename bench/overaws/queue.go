package overaws

import (
	"context"
	"errors"
	"time"

	"github.com/runnel-io/runnel/bench/load"
	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/stream"
)

// textIn returns a function for ask that reads one member of a structure in the response.
func textIn(structure, member string, to *string) func(reader) {
	return func(r reader) {
		only(r, structure, func() { only(r, member, func() { *to = r.text() }) })
	}
}

func structure(w writer, name string, members func()) {
	w.name(name)
	w.begin()
	members()
	w.end()
}

// listOf writes a list of structures with one member each.
func listOf(w writer, name, member string, values ...string) {
	w.name(name)
	w.beginList()
	for _, v := range values {
		w.begin()
		field(w, member, v)
		w.end()
	}
	w.endList()
}

func (s *Service) streamARN(ctx context.Context, name string) (arn string, err error) {
	err = s.ask(ctx, "DescribeStreamSummary", func(w writer) { field(w, "StreamName", name) }, textIn("StreamDescriptionSummary", "StreamARN", &arn))
	return arn, err
}

// SetOnDemand switches a stream to on-demand mode and waits until it is active.
func (s *Service) SetOnDemand(ctx context.Context, name string) error {
	arn, err := s.streamARN(ctx, name)
	if err != nil {
		return err
	}
	err = s.ask(ctx, "UpdateStreamMode", func(w writer) {
		field(w, "StreamARN", arn)
		structure(w, "StreamModeDetails", func() { field(w, "StreamMode", "ON_DEMAND") })
	}, nil)
	if err != nil {
		return err
	}
	return s.active(ctx, "DescribeStreamSummary", "StreamDescriptionSummary", "StreamStatus", func(w writer) { field(w, "StreamName", name) })
}

// CreateQueue implements scenario.Queuing.
func (s *Service) CreateQueue(ctx context.Context, streamName, name string, visibility time.Duration) (load.Queue, error) {
	arn, err := s.streamARN(ctx, streamName)
	if err != nil {
		return nil, err
	}
	q := queue{service: s}
	err = s.ask(ctx, "CreateQueue", func(w writer) {
		field(w, "QueueName", name)
		listOf(w, "StreamConfigurationList", "StreamARN", arn)
		structure(w, "QueueAttributes", func() {
			w.name("VisibilityTimeoutSeconds")
			w.number(int64(visibility.Seconds()))
			structure(w, "DeadLetterConfiguration", func() { field(w, "TargetType", "NONE") })
		})
	}, textIn("QueueDescription", "QueueARN", &q.arn))
	if err != nil {
		return nil, err
	}
	return q, s.active(ctx, "DescribeQueue", "QueueDescription", "QueueStatus", q.identify)
}

type queue struct {
	service *Service
	arn     string
}

func (q queue) identify(w writer) { field(w, "QueueARN", q.arn) }

func (q queue) Delete(ctx context.Context) error {
	err := q.service.ask(ctx, "DeleteQueue", q.identify, nil)
	for err == nil {
		if err = q.service.ask(ctx, "DescribeQueue", q.identify, nil); err == nil && !retry.Sleep(ctx, statusPause) {
			return ctx.Err()
		}
	}
	if stream.CodeOf(err) == stream.CodeNotFound {
		return nil
	}
	return err
}

func (q queue) Receiver(ctx context.Context, batch int, push bool) (load.Receiver, error) {
	if push {
		return nil, errors.New("the Kinesis API cannot push the records of a queue")
	}
	return receiver{q, ctx, batch}, nil
}

type receiver struct {
	queue
	ctx   context.Context
	batch int
}

// queueCallTimeout is longer than the default wait of a receive.
const queueCallTimeout = 30 * time.Second

// call reads each element of one list in the response.
func (q receiver) call(operation string, fill func(writer), list string, item func(reader)) error {
	ctx, cancel := context.WithTimeout(q.ctx, queueCallTimeout)
	defer cancel()
	return q.service.ask(ctx, operation, func(w writer) {
		q.identify(w)
		fill(w)
	}, func(r reader) {
		only(r, list, func() { r.items(func() { item(r) }) })
	})
}

func (q receiver) Receive() (all []load.Delivery, err error) {
	requested := time.Now()
	err = q.call("ReceiveQueueRecords", func(w writer) {
		w.name("Limit")
		w.number(int64(q.batch))
	}, "QueueRecords", func(r reader) {
		d := load.Delivery{Requested: requested}
		r.each(func(name string) {
			switch name {
			case "ReceiptHandle":
				d.Handle = r.text()
			case "PartitionKey":
				d.PartitionKey = r.text()
			case "Data":
				d.Data = r.blob()
			default:
				r.skip()
			}
		})
		all = append(all, d)
	})
	return all, err
}

func (q receiver) Acknowledge(handles []string) ([]error, error) {
	failed := map[string]error{}
	err := q.call("AcknowledgeQueueRecords", func(w writer) { listOf(w, "Entries", "ReceiptHandle", handles...) }, "Failed", func(r reader) {
		entry := map[string]string{}
		r.each(func(name string) { entry[name] = r.text() })
		failed[entry["ReceiptHandle"]] = errorOf(entry["ErrorCode"], entry["ErrorMessage"])
	})
	if err != nil {
		return nil, err
	}
	return lists.Map(handles, func(h string) error { return failed[h] }), nil
}
