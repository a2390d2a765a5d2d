package watch

import (
	"context"
	"time"

	delivery "github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/internal/aws/awsjson"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/definition"
	"github.com/runnel-io/runnel/stream"
)

const (
	// describeInterval is how soon the watch notices that an idle source is gone. A reshard shows at once.
	describeInterval = 10 * time.Minute
	// maxPages limits the reads of a shard in one round, and pagePause keeps them to a fifth of its quota.
	// Kinesis can send many empty pages on the way to a record.
	maxPages, pagePause = 5, time.Second
	// Watched.FromMs advances in steps, so that a new worker need not read days of empty pages. It stays
	// behind by more than the clocks can differ.
	fromStep, fromMargin = time.Hour, 15 * time.Minute
)

// probe looks for the first record that a stream of a Kinesis endpoint has received since a time.
type probe struct {
	described time.Time
	shards    []mirror.Shard
	iterators map[uint32]string
	ended     map[uint32]bool
}

// checkKinesis keeps an alarm until the source is gone, because the records that raised it stay uncopied.
func (w *worker) checkKinesis(ctx context.Context, st *definition.Watched, local *definition.Copy) error {
	p := w.probes[st.Name]
	if p == nil {
		if err := w.skipCopied(ctx, st); err != nil {
			return err
		}
		p = &probe{iterators: map[uint32]string{}, ended: map[uint32]bool{}}
		w.probes[st.Name] = p
	}
	if time.Since(p.described) >= describeInterval {
		remote, err := w.inspect(ctx, st)
		if err != nil {
			return err
		}
		p.described, p.shards = time.Now(), remote.Shards
	}
	if st.AlarmMs != 0 {
		return nil
	}
	began, complete, firstMs := w.Env.Now(), true, int64(0)
	for _, sh := range p.shards {
		arrivedMs, caughtUp, err := w.read(ctx, p, st, sh)
		if err != nil {
			p.described = time.Time{} // the stream or the shard may be gone
			return err
		}
		if complete = complete && caughtUp; arrivedMs != 0 && (firstMs == 0 || arrivedMs < firstMs) {
			firstMs = arrivedMs
		}
	}
	// What arrives once there is a way back cannot be told from the records that it delivers.
	switch backMs := w.wayBack(local, st.Name); {
	case firstMs != 0 && (backMs == 0 || firstMs < backMs):
		st.AlarmMs, st.FromMs = began.UnixMilli(), firstMs
	case backMs != 0 && (complete || firstMs != 0):
		return errEnded
	case complete && !p.described.IsZero() && began.Sub(time.UnixMilli(st.FromMs)) > fromStep+fromMargin:
		st.FromMs = began.Add(-fromMargin).UnixMilli()
	}
	return nil
}

// skipCopied moves st.FromMs past the last copied record. After a planned promotion that needs no
// synchronized clocks, because the source was quiet afterwards.
func (w *worker) skipCopied(ctx context.Context, st *definition.Watched) error {
	shards, err := w.Env.Broker.Mirrors().Progress(ctx, st.Copy)
	st.FromMs = max(st.FromMs, w.m.CreatedMs)
	for _, p := range shards {
		st.FromMs = max(st.FromMs, p.Copied.ArrivedMs+1)
	}
	return err
}

// read returns the arrival time of a shard's first record from st.FromMs on, or 0.
func (w *worker) read(ctx context.Context, p *probe, st *definition.Watched, sh mirror.Shard) (arrivedMs int64, caughtUp bool, _ error) {
	if p.ended[sh.Index] {
		return 0, true, nil
	}
	client := awsjson.Client{API: awsjson.Kinesis, Endpoint: w.m.Spec.From, Region: w.m.Spec.SourceRegion, HTTP: w.source.HTTP, Credentials: w.source.Credentials}
	iterator := p.iterators[sh.Index]
	delete(p.iterators, sh.Index) // after an error it may have expired
	if iterator == "" {
		var out struct{ ShardIterator string }
		err := client.Do(ctx, "GetShardIterator", map[string]any{
			"StreamName": st.Name, "ShardId": stream.ShardName(sh.Index), "ShardIteratorType": "AT_TIMESTAMP", "Timestamp": float64(st.FromMs) / 1000,
		}, &out)
		if iterator = out.ShardIterator; err != nil {
			return 0, false, err
		}
	}
	for page := 1; ; page++ {
		var out struct {
			Records            []struct{ ApproximateArrivalTimestamp float64 }
			NextShardIterator  string
			MillisBehindLatest int64
		}
		if err := client.Do(ctx, "GetRecords", map[string]any{"ShardIterator": iterator, "Limit": 1}, &out); err != nil {
			return 0, false, err
		}
		for _, r := range out.Records {
			// A source may round the time of the iterator down.
			if ms := int64(r.ApproximateArrivalTimestamp*1000 + 0.5); ms >= st.FromMs {
				return ms, true, nil
			}
		}
		if iterator = out.NextShardIterator; iterator == "" {
			if p.ended[sh.Index] = true; !sh.Closed {
				p.described = time.Time{} // it has children
			}
			return 0, sh.Closed, nil
		}
		if caughtUp = out.MillisBehindLatest == 0 && len(out.Records) == 0; caughtUp || page == maxPages || !retry.Sleep(ctx, pagePause) {
			p.iterators[sh.Index] = iterator
			return 0, caughtUp, nil
		}
	}
}

// wayBack returns when the first delivery stream was created that sends a local stream's records to a Kinesis
// stream with the source's name, or 0. An endpoint has many addresses, so the name decides.
func (w *worker) wayBack(local *definition.Copy, name string) (createdMs int64) {
	for _, d := range w.Env.Broker.Cluster().Metadata().Deliveries().All() {
		if d.Source != local.Name || createdMs != 0 && createdMs < d.CreatedMs {
			continue
		}
		if def, err := delivery.Decode(d.Definition); err == nil && def.Stream != nil {
			if _, target := w.Env.Home.Split(def.Stream.Name); target == name {
				createdMs = d.CreatedMs
			}
		}
	}
	return createdMs
}
