package deliverysvc

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"time"

	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/delivery/definition"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/stream"
)

const (
	objectsPerList   = 1000
	objectsPerDelete = 100
	readPieceBytes   = 256 << 10
	// objectReaders bounds the memory for exports: each holds a part of an object and a message.
	objectReaders = 8
)

// letterServer is runnel.v1.DeadLetterService.
type letterServer struct {
	runnelv1.UnimplementedDeadLetterServiceServer
	*Service
	readers chan struct{}
}

func (s *Service) registerLetterServer(r *service.Registry) {
	describe := grpcapi.Allow(s.deliveryARN, "firehose:DescribeDeliveryStream").Unaudited()
	runnelv1.RegisterDeadLetterServiceServer(r.GRPC(grpcapi.Rules{
		runnelv1.DeadLetterService_GetDeadLetterUsage_FullMethodName: describe,
		runnelv1.DeadLetterService_ListErrorObjects_FullMethodName:   describe.Bounded(usualPageBytes),
		runnelv1.DeadLetterService_ReadErrorObject_FullMethodName:    grpcapi.AllowStream(s.deliveryARN, "firehose:ReadDeadLetters"),
		runnelv1.DeadLetterService_DeleteErrorObjects_FullMethodName: grpcapi.Allow(s.deliveryARN, "firehose:DeleteDeadLetters"),
	}), &letterServer{Service: s, readers: make(chan struct{}, objectReaders)})
}

func (s *letterServer) GetDeadLetterUsage(ctx context.Context, req *runnelv1.GetDeadLetterUsageRequest) (*runnelv1.GetDeadLetterUsageResponse, error) {
	d, err := s.broker.LatestDelivery(ctx, req.GetName())
	if err != nil {
		return nil, wire.Status(err)
	}
	def, err := definition.Decode(d.Definition)
	if err != nil {
		return nil, wire.Status(err)
	}
	u, err := s.letters.Usage(ctx, s.ownerOf(&d))
	if err != nil {
		return nil, wire.Status(err)
	}
	resp := &runnelv1.GetDeadLetterUsageResponse{
		InCluster: s.lettersInCluster(def), Records: uint64(u.Records), Bytes: uint64(u.Bytes), CapBytes: uint64(u.StreamCap),
		AccountBytes: uint64(u.AccountBytes), AccountCapBytes: uint64(u.AccountCap),
	}
	if resp.InCluster && u.Problem() != "" {
		resp.Problem = u.Problem() + "; " + u.Remedy(d.Name)
	}
	return resp, nil
}

func (s *letterServer) ListErrorObjects(ctx context.Context, req *runnelv1.ListErrorObjectsRequest) (*runnelv1.ListErrorObjectsResponse, error) {
	d, err := s.broker.LatestDelivery(ctx, req.GetName())
	if err != nil {
		return nil, wire.Status(err)
	}
	names, err := clusterNames(d.Name, int(d.Version))
	if err != nil {
		return nil, wire.Status(err)
	}
	resp, seen := &runnelv1.ListErrorObjectsResponse{}, 0
	since := time.UnixMilli(req.GetSinceMs()).Truncate(time.Second) // as in a retry
	for o, err := range s.archiveOf(&d).Objects(ctx, clusterFolder, req.GetAfter(), objectsPerList) {
		if err != nil {
			return nil, wire.Status(err)
		}
		if kind, arrived, _ := names.Failed(o.Name); (req.GetKind() == "" || req.GetKind() == kind) && !arrived.Before(since) {
			resp.Objects = append(resp.Objects, &runnelv1.ErrorObject{Name: o.Name, Records: uint64(o.Records), Bytes: uint64(o.Bytes)})
		}
		if seen++; seen == objectsPerList {
			resp.Next = o.Name
			break
		}
	}
	return resp, nil
}

func (s *letterServer) ReadErrorObject(req *runnelv1.ReadErrorObjectRequest, to grpc.ServerStreamingServer[runnelv1.ReadErrorObjectResponse]) error {
	err := s.sendObject(to.Context(), req, to)
	if errors.Is(err, fs.ErrNotExist) {
		err = stream.Errorf(stream.CodeNotFound, "the cluster has no error object %.300q; it may have been retried or discarded", req.GetObject())
	}
	return wire.Status(err)
}

func (s *letterServer) sendObject(ctx context.Context, req *runnelv1.ReadErrorObjectRequest, to grpc.ServerStreamingServer[runnelv1.ReadErrorObjectResponse]) error {
	d, err := s.broker.LatestDelivery(ctx, req.GetName())
	if err == nil {
		err = s.maySeeRecords(ctx, &d)
	}
	if err != nil {
		return err
	}
	select {
	case s.readers <- struct{}{}:
		defer func() { <-s.readers }()
	default:
		return stream.Errorf(stream.CodeOverloaded, "this node is already sending %d error objects; retry in a moment", objectReaders)
	}
	object, err := s.archiveOf(&d).Open(ctx, req.GetObject())
	if err != nil {
		return err
	}
	defer object.Close()
	for {
		piece, err := io.ReadAll(io.LimitReader(object, readPieceBytes))
		if err != nil || len(piece) == 0 {
			return err
		}
		if err := to.Send(&runnelv1.ReadErrorObjectResponse{Data: piece}); err != nil {
			return err
		}
	}
}

func (s *letterServer) DeleteErrorObjects(ctx context.Context, req *runnelv1.DeleteErrorObjectsRequest) (*runnelv1.DeleteErrorObjectsResponse, error) {
	if n := len(req.GetObjects()); n > objectsPerDelete {
		return nil, wire.Status(stream.Errorf(stream.CodeInvalidArgument, "the request names %d objects; send at most %d at a time", n, objectsPerDelete))
	}
	d, err := s.broker.LatestDelivery(ctx, req.GetName())
	if err != nil {
		return nil, wire.Status(err)
	}
	for _, object := range req.GetObjects() {
		if !isClusterObject(d.Name, object) {
			return nil, wire.Status(stream.Errorf(stream.CodeInvalidArgument,
				"%.300q is not an error object of %s in the cluster; delete objects in a bucket with an S3 client", object, d.Name))
		}
	}
	resp, archive := &runnelv1.DeleteErrorObjectsResponse{}, s.archiveOf(&d)
	for _, object := range req.GetObjects() {
		records, err := archive.Discard(ctx, object)
		if err != nil {
			return nil, wire.Status(err)
		}
		resp.Records += uint64(records)
	}
	return resp, nil
}
