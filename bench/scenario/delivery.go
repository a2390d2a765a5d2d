package scenario

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/bench/figures"
	"github.com/runnel-io/runnel/bench/internal/arrivals"
	"github.com/runnel-io/runnel/bench/internal/objects"
	"github.com/runnel-io/runnel/bench/load"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/delivery/destination"
)

// Delivery configures the delivery scenario.
type Delivery struct {
	// Name is an existing delivery stream. If it is empty, Direct and To describe a temporary one.
	Name string
	// Direct puts into the delivery stream itself, instead of into a source stream.
	Direct bool
	// To is the destination, whose Prefix is replaced. If its Name is empty, the bucket is temporary.
	To      client.Bucket
	Buckets Buckets
}

// Buckets gives access to the buckets that the nodes deliver to.
type Buckets interface {
	Create(ctx context.Context, name string) error
	// Delete deletes an empty bucket.
	Delete(ctx context.Context, name string) error
	Open(ctx context.Context, name string) (destination.Archive, error)
}

const (
	// maxWaitingLines bounds the memory of a match by content to about 600 MB.
	maxWaitingLines = 4_000_000
	// deliveryFailover is how long the shards of a failed node can wait for another one: their leases
	// last 30 seconds, and the successor learns of them with its next heartbeat.
	deliveryFailover = 45 * time.Second
)

// delivery puts records and times them until their objects are in the bucket.
func (r *Run) delivery(ctx context.Context) error {
	switch {
	case r.cfg.Delivery.Name != "":
		return r.onExistingDelivery(ctx)
	case r.cfg.Delivery.Direct:
		return r.onTemporaryDelivery(ctx, "")
	}
	return r.onStream(ctx, func(ctx context.Context) error { return r.onTemporaryDelivery(ctx, r.stream) })
}

// loadDelivery runs the load on a delivery stream that is active. With temporary, the objects may be removed.
func (r *Run) loadDelivery(ctx context.Context, d client.Delivery, bucket destination.Archive, temporary bool) error {
	watcher, err := objects.NewWatcher(ctx, bucket, d, temporary)
	if err != nil {
		return err
	}
	r.stream = cmp.Or(r.stream, d.Name) // for the progress line
	putter := r.cfg.Service.(nativeService).DeliveryPutter(d.Name)
	if d.Source != "" {
		putter = r.cfg.Service.Putter(d.Source)
	}
	source := &asLines{source: r.prepare(true), keyless: d.Source == "", callers: make([]lineBatch, r.cfg.Callers)}
	return withBacklogLimit(ctx, maxWaitingLines, "lines", func(ctx context.Context, limit arrivals.Limit) error {
		m := arrivals.NewByContent(source, limit)
		var count, storedBytes, contentBytes, otherLines atomic.Int64
		found := func(ctx context.Context, o objects.Object) error {
			records, others, err := m.Read(ctx, o.Content, o.Seen)
			if err != nil {
				return err
			}
			count.Add(1)
			storedBytes.Add(int64(o.StoredBytes))
			contentBytes.Add(int64(len(o.Content)))
			otherLines.Add(others)
			r.read.Add(figures.Sample{At: o.Seen, Calls: 1})
			r.countArrivals(records)
			return nil
		}
		err := r.putAndFollow(ctx, following{
			putter: m.To(putter), source: m, copies: 1, delay: d.Bucket.BufferFor, failover: deliveryFailover,
			read: func(ctx context.Context) error { return watcher.Run(ctx, found) },
		})
		r.counts = []figures.Total{
			{Name: "objects", Value: count.Load()},
			{Name: "bytes in the bucket", Value: storedBytes.Load()},
			{Name: "bytes before compression", Value: contentBytes.Load()},
			{Name: "other lines", Value: otherLines.Load()},
		}
		return errors.Join(err, r.explainUndelivered(ctx, d.Name))
	})
}

// explainUndelivered returns the node's reason if records are missing because delivery fails.
func (r *Run) explainUndelivered(ctx context.Context, name string) error {
	if r.read.Records() >= r.put.Records() || ctx.Err() != nil {
		return nil
	}
	d, err := r.cfg.Service.(nativeService).Client().DescribeDelivery(ctx, name)
	switch {
	case err != nil:
		return fmt.Errorf("describe delivery stream %s: %w", name, err)
	case d.Paused != "":
		return fmt.Errorf("delivery stream %s is paused: %s", name, d.Paused)
	case d.Node != nil && d.Node.LastFailure.After(d.Node.LastSuccess):
		return fmt.Errorf("delivery stream %s is failing: %s", name, d.Node.LastError)
	}
	return nil // the report shows the unfinished drain
}

// asLines is a source whose payloads end with a line feed, as those of "runnel delivery put" do.
type asLines struct {
	source  load.Source
	keyless bool // keys are not sent, so they must not count as bytes
	callers []lineBatch
}

type lineBatch struct {
	load.Batch
	data []byte
}

func (s *asLines) Next(caller int, due time.Time) *load.Batch {
	b := &s.callers[caller]
	b.Batch, b.data = load.Batch{Records: b.Records[:0], Stamped: true}, b.data[:0]
	for _, record := range s.source.Next(caller, due).Records {
		if !bytes.HasSuffix(record.Data, []byte("\n")) {
			start := len(b.data)
			b.data = append(append(b.data, record.Data...), '\n')
			record.Data = b.data[start:]
		}
		if s.keyless {
			record.PartitionKey = ""
		}
		b.Records, b.Bytes = append(b.Records, record), b.Bytes+record.Size()
	}
	return &b.Batch
}
