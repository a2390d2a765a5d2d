package streamrestore

import (
	"context"
	"fmt"
	"time"

	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/core/servicegroup"
	"github.com/runnel-io/runnel/internal/lib/retry"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

// outageTimeout is how long a restore that has begun waits for a cluster that cannot serve it.
const outageTimeout = 5 * time.Minute

// Options configure a restore. Pace and Progress may be nil.
type Options struct {
	Name     string                                     // the full name of the new stream
	Pace     func(ctx context.Context, bytes int) error // is called before each write
	Progress func(bytes int64)                          // of the records read so far
	// ExpiredMs is the time before which a record counts in Result.Revived.
	ExpiredMs int64
}

// Result describes a restored stream.
type Result struct {
	// Begun reports that the stream exists, even if the restore has failed.
	Begun bool
	// Repeated reports that an earlier restore had finished. No records were read or counted.
	Repeated bool

	OpenShards, ClosedShards, Consumers int
	Groups                              []string // consumer groups
	Records                             uint64
	Bytes                               int64  // of keys and data
	Resumed                             uint64 // the records that an earlier attempt had stored
	FirstArrivalMs, LastArrivalMs       int64  // in the original

	Revived         uint64 // that have expired since the backup
	LostRecords     uint64 // whose loss had been accepted; a lower bound
	Decrypted       uint64 // encrypted records of a stream whose encryption had been stopped
	OmittedPolicies int
	OmittedWarm     bool // the cluster has no billing commitment, which warm throughput needs
	Capped          bool // a storage cap has expired some of the records again
}

// DryRun reads and checks the stream's blocks, and returns what Restore would restore.
func (src *Source) DryRun(ctx context.Context, o Options) (Result, error) {
	_, res := src.plan(o.Name)
	discard := func(context.Context, *runnelv1.WriteStreamRestoreRequest, int) error { return nil }
	err := src.walk(ctx, src.cursors(res.Groups), &sender{src: src, settings: src.Stream.Settings(), options: o, write: discard, result: &res})
	return res, err
}

func (src *Source) plan(name string) (definition []byte, res Result) {
	c, omitted := src.definition(name)
	open := len(src.Stream.OpenShards())
	res = Result{OpenShards: open, ClosedShards: len(c.Shards) - open, Consumers: len(c.Consumers), OmittedPolicies: omitted}
	for _, group := range src.groups {
		// Delivery streams and triggers read a stream by its name.
		if name == src.Stream.Name || !servicegroup.Is(group) {
			res.Groups = append(res.Groups, group)
		}
	}
	return metadata.Encode(c, 0), res
}

// Restore creates the stream in a cluster, or continues an earlier attempt. The stream is CREATING until
// it is complete.
func (src *Source) Restore(ctx context.Context, cluster runnelv1.StreamRestoreServiceClient, o Options) (Result, error) {
	definition, res := src.plan(o.Name)
	begun, err := cluster.BeginStreamRestore(ctx, &runnelv1.BeginStreamRestoreRequest{Stream: o.Name, Definition: definition})
	res.Begun, res.Repeated = err == nil, begun.GetFinished()
	if err != nil || res.Repeated {
		return res, err
	}
	res.OmittedWarm = begun.GetWarmMibps() < src.Stream.Settings().WarmMiBps
	cursors := src.cursors(res.Groups)
	if len(begun.GetRecords()) != len(cursors) {
		return res, fmt.Errorf("stream %s has %d shards, but the backup has %d", o.Name, len(begun.GetRecords()), len(cursors))
	}
	for i, stored := range begun.GetRecords() {
		cursors[i].stored = stored
		res.Resumed += stored
	}
	write := func(ctx context.Context, req *runnelv1.WriteStreamRestoreRequest, bytes int) error {
		if o.Pace != nil {
			if err := o.Pace(ctx, bytes); err != nil {
				return err
			}
		}
		req.StreamId, req.OriginalId = begun.GetStreamId(), uint64(src.Stream.ID)
		_, err := persist(ctx, cluster.WriteStreamRestore, req)
		return err
	}
	if err := src.walk(ctx, cursors, &sender{src: src, settings: src.Stream.Settings(), options: o, write: write, result: &res}); err != nil {
		return res, err
	}
	finish := &runnelv1.FinishStreamRestoreRequest{
		StreamId: begun.GetStreamId(), ConsumerGroups: res.Groups, GroupFilters: src.groupFilters, ConsumerFilters: src.consumerFilters(),
	}
	for _, c := range cursors {
		finish.Records = append(finish.Records, c.records)
	}
	finished, err := persist(ctx, cluster.FinishStreamRestore, finish)
	res.Capped = finished.GetCapped()
	if err == nil && len(finish.GroupFilters)+len(finish.ConsumerFilters) > 0 && !finished.GetFiltered() {
		err = fmt.Errorf("stream %s was restored without its filters, because the node does not support them; upgrade the cluster, then use `runnel filter set`", o.Name)
	}
	return res, err
}

// persist repeats a call during an outage. It gives up at a limit, which needs the operator.
func persist[Q, A any](ctx context.Context, call func(context.Context, Q, ...grpc.CallOption) (A, error), req Q) (A, error) {
	deadline := time.Now().Add(outageTimeout)
	for failures := 1; ; failures++ {
		resp, err := call(ctx, req)
		switch stream.CodeOf(err) {
		case stream.CodeUnavailable, stream.CodeUnknownOutcome, stream.CodeOverloaded, stream.CodeKeyThrottled:
			if time.Now().Before(deadline) && retry.Sleep(ctx, retry.Backoff(100*time.Millisecond, 5*time.Second, failures)) {
				continue
			}
		}
		return resp, err
	}
}
