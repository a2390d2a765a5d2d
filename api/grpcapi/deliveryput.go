package grpcapi

import (
	"context"
	"slices"

	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/broker"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// deliveryServiceDesc returns the generated description of DeliveryService, except that PutDelivery
// receives its records into a pooled buffer.
func deliveryServiceDesc() *grpc.ServiceDesc {
	desc := runnelv1.DeliveryService_ServiceDesc
	desc.Methods = slices.Clone(desc.Methods)
	at := slices.IndexFunc(desc.Methods, func(m grpc.MethodDesc) bool { return m.MethodName == "PutDelivery" })
	desc.Methods[at].Handler = handlePutDelivery
	return &desc
}

// handlePutDelivery is a grpc.MethodHandler. Interceptors see the generated request and response.
func handlePutDelivery(service any, ctx context.Context, decode func(any) error, intercept grpc.UnaryServerInterceptor) (resp any, err error) { //nolint:revive // gRPC fixes the order
	var put wire.DeliveryPut
	if err := decode(&put); err != nil {
		return nil, err
	}
	handle := func(ctx context.Context, req any) (any, error) {
		return service.(runnelv1.DeliveryServiceServer).PutDelivery(ctx, req.(*runnelv1.PutDeliveryRequest))
	}
	if intercept == nil {
		resp, err = handle(ctx, &put.PutDeliveryRequest)
	} else {
		info := &grpc.UnaryServerInfo{Server: service, FullMethod: runnelv1.DeliveryService_PutDelivery_FullMethodName}
		resp, err = intercept(ctx, &put.PutDeliveryRequest, info, handle)
	}
	// After any error, the broker may still read the records.
	failed := func(r *runnelv1.PutResult) bool { return r.GetError() != nil }
	if m, ok := resp.(*runnelv1.PutDeliveryResponse); ok && err == nil && !slices.ContainsFunc(m.GetResults(), failed) {
		put.Free()
	}
	return resp, err
}

func (s *deliveryService) PutDelivery(ctx context.Context, req *runnelv1.PutDeliveryRequest) (*runnelv1.PutDeliveryResponse, error) {
	records := make([]broker.PutRecord, len(req.GetRecords()))
	bytes := 0
	for i, data := range req.GetRecords() {
		records[i].Data = data
		bytes += len(data)
	}
	if err := checkBatch(len(records), bytes); err != nil {
		return nil, wire.Status(err)
	}
	results, err := s.broker.PutDelivery(ctx, req.GetName(), records)
	if s.cfg.Observe != nil && stream.CodeOf(err) != stream.CodeNotFound {
		s.cfg.Observe(req.GetName(), records, results)
	}
	return &runnelv1.PutDeliveryResponse{Results: resultMessages(results)}, wire.Status(err)
}

// resultMessages is resultMessage for each result, with three allocations for all that are successful.
func resultMessages(results []broker.PutResult) []*runnelv1.PutResult {
	all := make([]*runnelv1.PutResult, len(results))
	messages, sequences := make([]runnelv1.PutResult, len(results)), make([]runnelv1.Sequence, len(results))
	for i := range results {
		if results[i].Err != nil {
			all[i] = resultMessage(results[i])
			continue
		}
		from, to := &results[i].Sequence, &sequences[i]
		to.CreatedSec, to.Position, to.ArrivedSec, to.Shard = from.CreatedSec, uint64(from.Position), from.ArrivedSec, from.Shard
		messages[i].Sequence, all[i] = to, &messages[i]
	}
	return all
}
