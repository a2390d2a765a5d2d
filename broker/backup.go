package broker

import (
	"context"

	"github.com/runnel-io/runnel/broker/internal/export"
)

// BackupToken names a backup while it is taken.
type BackupToken = export.BackupToken

// FreezeCall asks to block changes to streams.
type FreezeCall = export.FreezeCall

// Frozen is the response to a FreezeCall.
type Frozen = export.Frozen

// PinCall names a group that is pinned, or is to be.
type PinCall = export.PinCall

// Pinned names the node that holds a pin, and the applied index of the pinned group.
type Pinned = export.Pinned

// SegmentsCall asks for the segments of a pinned group that follow After.
type SegmentsCall = export.SegmentsCall

// HeldSegment is a segment of a pinned group.
type HeldSegment = export.HeldSegment

// RowsCall asks for the rows of a segment of a pinned group. Segment number 0 stands
// for all rows outside segments, which for the metadata group is all of its rows.
type RowsCall = export.RowsCall

// HeldRows is a page of rows: uvarint length of key and of value, key, value; and so on.
type HeldRows = export.HeldRows

// FreezeStreams blocks changes to streams until the freeze expires or ThawStreams is
// called, or extends the freeze. It waits briefly for changes in progress.
func (b *Broker) FreezeStreams(ctx context.Context, c FreezeCall) (Frozen, error) {
	return b.export.FreezeStreams(ctx, c)
}

// ThawStreams ends a freeze. It returns CodeInvalidArgument if the freeze ended early.
func (b *Broker) ThawStreams(ctx context.Context, t BackupToken) error {
	return b.export.ThawStreams(ctx, t)
}

// PinGroup makes a group's leader hold a snapshot that includes everything
// acknowledged before the call.
func (b *Broker) PinGroup(ctx context.Context, c PinCall) (p Pinned, err error) {
	return b.export.PinGroup(ctx, c)
}

// Segments lists segments of a pinned group at the node that holds the pin.
func (b *Broker) Segments(ctx context.Context, node string, c SegmentsCall) ([]HeldSegment, error) {
	return b.export.Segments(ctx, node, c)
}

// Rows reads a page of rows of a pinned group at the node that holds the pin.
func (b *Broker) Rows(ctx context.Context, node string, c RowsCall) (HeldRows, error) {
	return b.export.Rows(ctx, node, c)
}

// ReleaseGroup releases a pin at the node that holds it.
func (b *Broker) ReleaseGroup(ctx context.Context, node string, c PinCall) error {
	return b.export.ReleaseGroup(ctx, node, c)
}
