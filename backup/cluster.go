package backup

import (
	"context"
	"encoding/json"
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
	resp, err := c.Calls.PinGroup(ctx, &runnelv1.PinGroupRequest{Token: t[:], Group: group, AcceptObjects: true})
	return Pin{Group: group, Node: resp.GetNode(), Index: resp.GetIndex(), Kind: resp.GetKind(), hasObjects: resp.GetHasObjects()}, err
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
			incremental: s.GetIncremental(),
		})
	}
	return segments, resp.GetMore(), err
}

// Rows implements Source.
func (c Cluster) Rows(ctx context.Context, t Token, p Pin, of Segment, from []byte) (rows, next []byte, err error) {
	resp, err := c.Calls.ReadRows(ctx, &runnelv1.ReadRowsRequest{
		Group: p.message(t), Class: uint32(of.Class), Segment: of.Segment, From: from, AfterPosition: of.after,
	})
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

func (c Cluster) objects(ctx context.Context, t Token, p Pin) (all []Object, err error) {
	req := &runnelv1.ReadRowsRequest{Group: p.message(t), ListObjects: true, AcceptCompressedObjects: true}
	for {
		resp, err := c.Calls.ReadRows(ctx, req)
		if err != nil {
			return nil, err
		}
		err = EachRow(resp.GetRows(), func(k, v []byte) error {
			all = append(all, Object{key: string(k)})
			return json.Unmarshal(v, &all[len(all)-1])
		})
		if req.From = resp.GetNext(); err != nil || len(req.From) == 0 {
			return all, err
		}
	}
}

func (c Cluster) objectPage(ctx context.Context, t Token, p Pin, o Object, offset int64) ([]byte, error) {
	resp, err := c.Calls.ReadRows(ctx, &runnelv1.ReadRowsRequest{
		Group: p.message(t), Object: []byte(o.key), ObjectOffset: offset, AcceptCompressedObjects: true,
	})
	return resp.GetRows(), err
}
