package grpcapi

import (
	"context"
	"time"

	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/shardlog"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// Backups is what BackupService needs.
type Backups interface {
	FreezeStreams(ctx context.Context, c broker.FreezeCall) (broker.Frozen, error)
	ThawStreams(ctx context.Context, t broker.BackupToken) error
	PinGroup(ctx context.Context, c broker.PinCall) (broker.Pinned, error)
	Segments(ctx context.Context, node string, c broker.SegmentsCall) ([]broker.HeldSegment, error)
	Rows(ctx context.Context, node string, c broker.RowsCall) (broker.HeldRows, error)
	ReleaseGroup(ctx context.Context, node string, c broker.PinCall) error
}

// RegisterBackups serves what backups need on s.
func RegisterBackups(s grpc.ServiceRegistrar, b Backups) {
	runnelv1.RegisterBackupServiceServer(s, &backupService{broker: b})
}

// backupService is runnel.v1.BackupService.
type backupService struct {
	runnelv1.UnimplementedBackupServiceServer
	broker Backups
}

func backupToken(b []byte) (t broker.BackupToken, err error) {
	if len(b) != len(t) {
		return t, stream.Errorf(stream.CodeValidation, "the backup token must be %d bytes, not %d", len(t), len(b))
	}
	return broker.BackupToken(b), nil
}

func pinned(g *runnelv1.PinnedGroup) (c broker.PinCall, err error) {
	c.Group = g.GetGroup()
	c.Token, err = backupToken(g.GetToken())
	return c, err
}

func segmentID(class uint32, segment uint64) (shardlog.SegmentID, error) {
	return shardlog.SegmentID{Class: uint8(class), Segment: segment}, checkRange("class", class, 0, 255)
}

func (s *backupService) FreezeStreams(ctx context.Context, req *runnelv1.FreezeStreamsRequest) (*runnelv1.FreezeStreamsResponse, error) {
	token, err := backupToken(req.GetToken())
	if err != nil {
		return nil, wire.Status(err)
	}
	f, err := s.broker.FreezeStreams(ctx, broker.FreezeCall{Token: token, For: time.Duration(req.GetHoldMs()) * time.Millisecond})
	if err != nil {
		return nil, wire.Status(err)
	}
	return &runnelv1.FreezeStreamsResponse{Cluster: f.Cluster, Groups: f.Groups, Pending: uint32(f.Pending)}, nil
}

func (s *backupService) ThawStreams(ctx context.Context, req *runnelv1.ThawStreamsRequest) (*runnelv1.ThawStreamsResponse, error) {
	token, err := backupToken(req.GetToken())
	if err == nil {
		err = s.broker.ThawStreams(ctx, token)
	}
	return &runnelv1.ThawStreamsResponse{}, wire.Status(err)
}

func (s *backupService) PinGroup(ctx context.Context, req *runnelv1.PinGroupRequest) (*runnelv1.PinGroupResponse, error) {
	token, err := backupToken(req.GetToken())
	if err != nil {
		return nil, wire.Status(err)
	}
	p, err := s.broker.PinGroup(ctx, broker.PinCall{Token: token, Group: req.GetGroup()})
	if err != nil {
		return nil, wire.Status(err)
	}
	if p.HasObjects && !req.GetAcceptObjects() {
		_ = s.broker.ReleaseGroup(ctx, p.Node, broker.PinCall{Token: token, Group: req.GetGroup()}) // otherwise the pin expires
		return nil, wire.Status(stream.Errorf(stream.CodeInvalidArgument, "the cluster has records in tiered storage, which this client cannot back up; upgrade the client"))
	}
	return &runnelv1.PinGroupResponse{Node: p.Node, Index: p.Index, Kind: p.Kind, HasObjects: p.HasObjects}, nil
}

func (s *backupService) ListSegments(ctx context.Context, req *runnelv1.ListSegmentsRequest) (*runnelv1.ListSegmentsResponse, error) {
	pin, err := pinned(req.GetGroup())
	if err != nil {
		return nil, wire.Status(err)
	}
	after, err := segmentID(req.GetAfterClass(), req.GetAfterSegment())
	if err != nil {
		return nil, wire.Status(err)
	}
	segments, err := s.broker.Segments(ctx, req.GetGroup().GetNode(), broker.SegmentsCall{PinCall: pin, After: after})
	if err != nil {
		return nil, wire.Status(err)
	}
	resp := &runnelv1.ListSegmentsResponse{More: len(segments) > 0}
	for _, h := range segments {
		resp.Segments = append(resp.Segments, &runnelv1.StoredSegment{
			Class: uint32(h.Class), Segment: h.Segment, Last: uint64(h.LastPosition), Blocks: h.Blocks, Size: h.Bytes, Closed: h.Closed,
			Incremental: h.Incremental,
		})
	}
	return resp, nil
}

func (s *backupService) ReadRows(ctx context.Context, req *runnelv1.ReadRowsRequest) (*runnelv1.ReadRowsResponse, error) {
	pin, err := pinned(req.GetGroup())
	if err != nil {
		return nil, wire.Status(err)
	}
	of, err := segmentID(req.GetClass(), req.GetSegment())
	if err != nil {
		return nil, wire.Status(err)
	}
	page, err := s.broker.Rows(ctx, req.GetGroup().GetNode(), broker.RowsCall{
		PinCall: pin, Of: of, From: req.GetFrom(), After: stream.Position(req.GetAfterPosition()),
		ListObjects: req.GetListObjects(), Object: req.GetObject(), ObjectOffset: req.GetObjectOffset(),
		PlainObjects: !req.GetAcceptCompressedObjects(),
	})
	if err != nil {
		return nil, wire.Status(err)
	}
	return &runnelv1.ReadRowsResponse{Rows: page.Rows, Next: page.Next}, nil
}

func (s *backupService) ReleaseGroup(ctx context.Context, req *runnelv1.ReleaseGroupRequest) (*runnelv1.ReleaseGroupResponse, error) {
	pin, err := pinned(req.GetGroup())
	if err == nil {
		err = s.broker.ReleaseGroup(ctx, req.GetGroup().GetNode(), pin)
	}
	return &runnelv1.ReleaseGroupResponse{}, wire.Status(err)
}
