package broker

import (
	"context"

	"github.com/runnel-io/runnel/broker/internal/export"
)

// BackupToken names a backup while it is taken.
type BackupToken = export.BackupToken

// FreezeCall holds off changes of streams.
type FreezeCall = export.FreezeCall

// Frozen is the answer.
type Frozen = export.Frozen

// PinCall names a group that is pinned, or is to be.
type PinCall = export.PinCall

// Pinned tells who keeps a group, and up to which index of its log it was applied.
type Pinned = export.Pinned

// SegmentsCall asks for segments of a pinned group behind one.
type SegmentsCall = export.SegmentsCall

// HeldSegment is a segment of a pinned group.
type HeldSegment = export.HeldSegment

// RowsCall asks for rows of a segment of a pinned group; of number 0: for all
// rows but blocks. Of the metadata it asks for all.
type RowsCall = export.RowsCall

// HeldRows is a page of rows: uvarint length of key and of value, key, value; and so on.
type HeldRows = export.HeldRows

// FreezeStreams holds off changes of streams until the time is over or until
// ThawStreams, or prolongs that. It waits a little for changes under way.
func (b *Broker) FreezeStreams(ctx context.Context, c FreezeCall) (Frozen, error) {
	return b.export.FreezeStreams(ctx, c)
}

// ThawStreams ends a freeze. CodeInvalidArgument: it has not held all the time.
func (b *Broker) ThawStreams(ctx context.Context, t BackupToken) error {
	return b.export.ThawStreams(ctx, t)
}

// PinGroup has the leader of a group keep it as it is now: with everything that
// was acknowledged before the call.
func (b *Broker) PinGroup(ctx context.Context, c PinCall) (p Pinned, err error) {
	return b.export.PinGroup(ctx, c)
}

// Segments tells segments of a pinned group at the node that keeps it.
func (b *Broker) Segments(ctx context.Context, node string, c SegmentsCall) ([]HeldSegment, error) {
	return b.export.Segments(ctx, node, c)
}

// Rows reads a page of rows of a pinned group at the node that keeps it.
func (b *Broker) Rows(ctx context.Context, node string, c RowsCall) (HeldRows, error) {
	return b.export.Rows(ctx, node, c)
}

// ReleaseGroup lets go of a pinned group at the node that keeps it.
func (b *Broker) ReleaseGroup(ctx context.Context, node string, c PinCall) error {
	return b.export.ReleaseGroup(ctx, node, c)
}
