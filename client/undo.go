package client

import (
	"context"
	"time"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

func (c *Client) undo() runnelv1.UndoServiceClient {
	return runnelv1.NewUndoServiceClient(serviceConn{c})
}

// KeptData is a deleted stream, or the records of a live one that a shorter retention hides.
type KeptData struct {
	Stream  string // the name that it has or had
	ID      stream.StreamID
	Deleted bool
	Created time.Time
	Since   time.Time // of the deletion or the latest cut
	Until   time.Time // when it is purged, unless its space is needed earlier

	OpenShards     int
	RetentionHours int // once the deletion or the cut is undone
}

func keptData(m *runnelv1.KeptData) KeptData {
	return KeptData{
		Stream: m.GetStream(), ID: stream.StreamID(m.GetStreamId()), Deleted: m.GetDeleted(),
		Created: timeOf(m.GetCreatedMs()), Since: timeOf(m.GetSinceMs()), Until: timeOf(m.GetUntilMs()),
		OpenShards: int(m.GetOpenShards()), RetentionHours: int(m.GetRetentionHours()),
	}
}

// ListKept returns the deletions and retention cuts that can still be undone, oldest first. If name is not empty, it
// returns only those under that name.
func (c *Client) ListKept(ctx context.Context, name string) ([]KeptData, error) {
	resp, err := c.undo().ListKept(ctx, &runnelv1.ListKeptRequest{Stream: name})
	return convertAll(resp.GetKept(), keptData), err
}

// UndeleteOptions are the options of UndeleteStream.
type UndeleteOptions struct {
	// ID chooses among several deleted streams that had the name; see ListKept.
	ID stream.StreamID
	// NewName, if set, is the name that the stream gets, in the same account and region. It needs an operator.
	NewName string
}

// Undeleted is the result of UndeleteStream.
type Undeleted struct {
	// Readers are the delivery streams, triggers and applications that read the stream before.
	Readers []FormerReader
	// Incomplete says why some readers may be missing. It is empty if none is.
	Incomplete string
}

// FormerReader is a resource that read a stream before its deletion.
type FormerReader struct {
	Name   string // with its type, such as "delivery stream archive"
	Remedy string // what it takes to resume it; empty if it resumes by itself
}

// UndeleteStream brings a deleted stream back with its shards, records, settings, registered consumers and
// checkpoints, and returns once it takes records. It fails with stream.CodeInUse if another stream has the name, and
// with stream.CodeNotFound if the stream is no longer kept.
func (c *Client) UndeleteStream(ctx context.Context, name string, opts UndeleteOptions) (u Undeleted, err error) {
	var resp *runnelv1.UndeleteStreamResponse
	if opts.NewName == "" {
		resp, err = c.undo().UndeleteStream(ctx, &runnelv1.UndeleteStreamRequest{Stream: name, StreamId: uint64(opts.ID)})
	} else {
		var renamed *runnelv1.UndeleteStreamAsResponse
		renamed, err = c.undo().UndeleteStreamAs(ctx, &runnelv1.UndeleteStreamAsRequest{Stream: name, StreamId: uint64(opts.ID), NewName: opts.NewName})
		resp = renamed.GetResult()
	}
	for _, r := range resp.GetReaders() {
		u.Readers = append(u.Readers, FormerReader{Name: r.GetName(), Remedy: r.GetRemedy()})
	}
	u.Incomplete = resp.GetIncomplete()
	return u, err
}

// RestoreRetention undoes a stream's recent retention cuts, and returns the retention that it has again. The records
// that the cuts have hidden can be read when it returns. SetRetention alone never brings them back.
func (c *Client) RestoreRetention(ctx context.Context, name string) (hours int, err error) {
	resp, err := c.undo().RestoreRetention(ctx, &runnelv1.RestoreRetentionRequest{Stream: name})
	return int(resp.GetRetentionHours()), err
}

// DeleteAndPurgeStream is DeleteStream without keeping the stream, so it cannot be undone. With strict authentication it needs a
// right that the default policy lacks.
func (c *Client) DeleteAndPurgeStream(ctx context.Context, name string) error {
	_, err := c.undo().DeleteAndPurgeStream(ctx, &runnelv1.DeleteAndPurgeStreamRequest{Stream: name})
	return err
}

// PurgeKept gives up what ListKept lists under a name, or only the data of one stream if id is not 0. It returns what
// it has purged.
func (c *Client) PurgeKept(ctx context.Context, name string, id stream.StreamID) ([]KeptData, error) {
	resp, err := c.undo().PurgeKept(ctx, &runnelv1.PurgeKeptRequest{Stream: name, StreamId: uint64(id)})
	return convertAll(resp.GetPurged(), keptData), err
}

// SetProtected sets whether deleting a stream and shortening its retention fail, with stream.CodeInvalidArgument.
func (c *Client) SetProtected(ctx context.Context, name string, protected bool) (err error) {
	if protected {
		_, err = c.undo().ProtectStream(ctx, &runnelv1.ProtectStreamRequest{Stream: name})
	} else {
		_, err = c.undo().UnprotectStream(ctx, &runnelv1.UnprotectStreamRequest{Stream: name})
	}
	return err
}

// UndoPeriod returns for how long the cluster keeps deleted streams and hidden records. It is for operators.
func (c *Client) UndoPeriod(ctx context.Context) (time.Duration, error) {
	resp, err := c.undo().GetUndoPeriod(ctx, &runnelv1.GetUndoPeriodRequest{})
	return time.Duration(resp.GetPeriodMs()) * time.Millisecond, err
}

// SetUndoPeriod changes that period, also for what is kept already, so 0 purges all of it. It is for operators.
func (c *Client) SetUndoPeriod(ctx context.Context, period time.Duration) error {
	_, err := c.undo().SetUndoPeriod(ctx, &runnelv1.SetUndoPeriodRequest{PeriodMs: period.Milliseconds()})
	return err
}
