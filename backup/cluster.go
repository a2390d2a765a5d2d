package backup

import (
	"context"
	"time"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

// Cluster is a running cluster, asked through any of its nodes.
type Cluster struct{ Calls runnelv1.BackupServiceClient }

var _ Source = Cluster{}

// Freeze implements Source.
func (c Cluster) Freeze(ctx context.Context, t Token, hold time.Duration) (Frozen, error) {
	resp, err := c.Calls.FreezeStreams(ctx, &runnelv1.FreezeStreamsRequest{Token: t[:], HoldMs: uint32(hold.Milliseconds())})
	return Frozen{Cluster: resp.GetCluster(), Groups: resp.GetGroups(), Pending: int(resp.GetPending())}, err
}

// Thaw implements Source.
func (c Cluster) Thaw(ctx context.Context, t Token) error {
	_, err := c.Calls.ThawStreams(ctx, &runnelv1.ThawStreamsRequest{Token: t[:]})
	return err
}

// Pin implements Source.
func (c Cluster) Pin(ctx context.Context, t Token, group uint32) (Pin, error) {
	resp, err := c.Calls.PinGroup(ctx, &runnelv1.PinGroupRequest{Token: t[:], Group: group})
	return Pin{Group: group, Node: resp.GetNode(), Index: resp.GetIndex(), Kind: resp.GetKind()}, err
}

func (p Pin) message(t Token) *runnelv1.PinnedGroup {
	return &runnelv1.PinnedGroup{Token: t[:], Group: p.Group, Node: p.Node}
}

// Segments implements Source.
func (c Cluster) Segments(ctx context.Context, t Token, p Pin, after Segment) (segments []Segment, more bool, err error) {
	resp, err := c.Calls.ListSegments(ctx, &runnelv1.ListSegmentsRequest{
		Group: p.message(t), AfterClass: uint32(after.Class), AfterSegment: after.Segment,
	})
	for _, s := range resp.GetSegments() {
		segments = append(segments, Segment{
			Class: uint8(s.GetClass()), Segment: s.GetSegment(), Last: s.GetLast(), Blocks: s.GetBlocks(), Size: s.GetSize(), Closed: s.GetClosed(),
		})
	}
	return segments, resp.GetMore(), err
}

// Rows implements Source.
func (c Cluster) Rows(ctx context.Context, t Token, p Pin, of Segment, from []byte) (rows, next []byte, err error) {
	resp, err := c.Calls.ReadRows(ctx, &runnelv1.ReadRowsRequest{Group: p.message(t), Class: uint32(of.Class), Segment: of.Segment, From: from})
	if err != nil {
		return nil, nil, err
	}
	if len(resp.GetNext()) > 0 {
		next = resp.GetNext()
	}
	return resp.GetRows(), next, nil
}

// Release implements Source.
func (c Cluster) Release(ctx context.Context, t Token, p Pin) error {
	_, err := c.Calls.ReleaseGroup(ctx, &runnelv1.ReleaseGroupRequest{Group: p.message(t)})
	return err
}
