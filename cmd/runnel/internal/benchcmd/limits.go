package benchcmd

import (
	"context"
	"fmt"
	"time"
	"unicode/utf8"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/feed"
	"github.com/runnel-io/runnel/cmd/runnel/internal/workload"
	"github.com/runnel-io/runnel/stream"
)

// putLimits says what the target of a load accepts.
type putLimits struct {
	recordBytes int  // of data and key
	direct      bool // it is a delivery stream, which takes no keys
}

var defaultLimits = putLimits{recordBytes: stream.DefaultMaxRecordBytes}

// limitedService is a service that knows the record limits of its streams.
type limitedService interface {
	MaxRecordBytes(ctx context.Context, name string) (int, error)
}

// putLimits returns the limits of what the load puts into. It asks the node if that exists already.
func (b *bench) putLimits(ctx context.Context) (putLimits, error) {
	name, direct := b.run.Stream, b.run.Delivery.Direct
	if existing := b.run.Delivery.Name; existing != "" && b.protocol == "grpc" {
		d, err := b.nativeClient().DescribeDelivery(ctx, existing)
		if err != nil {
			return putLimits{}, err
		}
		name, direct = d.Source, d.Source == ""
	}
	unknown := putLimits{recordBytes: stream.MaxRecordBytes}
	switch {
	case direct:
		return putLimits{recordBytes: stream.DefaultMaxRecordBytes, direct: true}, nil
	case name == "":
		return defaultLimits, nil
	case !b.strict(): // it could only warn, which is not worth a call that may fail
		return unknown, nil
	}
	limit, err := b.run.Service.(limitedService).MaxRecordBytes(ctx, name)
	if err != nil && stream.CodeOf(err) == stream.CodeAccessDenied { // the load itself does not need this permission
		return unknown, nil
	}
	return putLimits{recordBytes: limit}, err
}

// prepareRecords reads the workload, and checks that its records and batches can be put.
func (b *bench) prepareRecords(ctx context.Context) error {
	limits, err := b.putLimits(ctx)
	if err != nil {
		return err
	}
	if err := b.workload.read(limits); err != nil {
		return cli.Usage("%w", err)
	}
	if b.load == "delivery" && b.records != nil && b.records.Constant() {
		return cli.Usage("all payloads are equal, so the load cannot tell which record is in which object; use different samples, or {{counter}} in a template")
	}
	if b.load == "consume" && b.run.Stream != "" { // it puts nothing
		return nil
	}
	return rejectOrWarn(b.std, b.strict(), b.workload.checkSizes())
}

// trialBatches is how many batches are generated to see whether they fit into a request.
const trialBatches = 20

// checkSizes returns an error if records, or batches of them, are too large to put.
func (w *workloadChoice) checkSizes() error {
	trial := &workload.Workload{Sizes: w.run.Sizes, Keys: w.run.Keys} // not the load's own, whose counter would advance
	if r := w.records; r != nil {
		trial = &workload.Workload{Samples: r.Samples, Template: r.Template, Sizes: r.Sizes, KeyTemplate: r.KeyTemplate, Keys: r.Keys}
	}
	largest := w.run.Sizes.Max()
	if trial.Samples == nil && trial.Template == nil { // those were checked as they were read
		if size := largest + len(trial.Source(1, 1).Next(0, time.Now()).Records[0].PartitionKey); size > w.limits.recordBytes {
			return fmt.Errorf("%s: a record has %d bytes including its partition key; the stream's limit is %d", w.origin(), size, w.limits.recordBytes)
		}
	}
	batch := w.run.Batch
	if batch*(largest+utf8.UTFMax*stream.MaxPartitionKeyRunes) <= stream.MaxPutBytes {
		return nil
	}
	// Samples repeat, so a batch can begin at any record. The window has the sizes of the latest ones.
	next, count, window, bytes := w.sizesOf(trial), trialBatches*batch, make([]int, batch), 0
	if trial.Samples != nil {
		count = len(trial.Samples) + batch
	}
	for i := range count {
		size := next()
		if bytes, window[i%batch] = bytes+size-window[i%batch], size; bytes > stream.MaxPutBytes {
			return fmt.Errorf("%s: records %d to %d have %d bytes, but a put may have at most %d; lower --batch",
				w.origin(), max(1, i+2-batch), i+1, bytes, stream.MaxPutBytes)
		}
	}
	return nil
}

// sizesOf returns a function that generates a record and returns its size as the load would put it.
func (w *workloadChoice) sizesOf(records *workload.Workload) func() int {
	source, now := records.Source(1, 1), time.Now()
	return func() int {
		size := source.Next(0, now).Bytes
		if w.load == "delivery" {
			size++ // the line feed
		}
		return size
	}
}

// origin names the setting that decides the sizes of the payloads.
func (w *workloadChoice) origin() string {
	switch {
	case w.samples != "":
		return "--samples: " + feed.Name(w.samples)
	case w.template != "":
		return "--template: " + feed.Name(w.template)
	case w.sizesFile != "":
		return "--sizes: " + w.sizesFile
	}
	return "--size"
}
