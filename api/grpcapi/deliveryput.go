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
// leaves its records in pooled buffers and encodes its own response.
func deliveryServiceDesc() *grpc.ServiceDesc {
	desc := runnelv1.DeliveryService_ServiceDesc
	desc.Methods = slices.Clone(desc.Methods)
	at := slices.IndexFunc(desc.Methods, func(m grpc.MethodDesc) bool { return m.MethodName == "PutDelivery" })
	desc.Methods[at].Handler = handlePutDelivery
	return &desc
}

// handlePutDelivery is a grpc.MethodHandler. Interceptors see the generated request.
func handlePutDelivery(service any, ctx context.Context, decode func(any) error, intercept grpc.UnaryServerInterceptor) (resp any, err error) { //nolint:revive // gRPC fixes the order
	var put wire.DeliveryPut
	if err := decode(&put); err != nil {
		return nil, err
	}
	s := service.(*deliveryService)
	handle := func(ctx context.Context, req any) (any, error) {
		return s.put(ctx, req.(*runnelv1.PutDeliveryRequest))
	}
	if intercept == nil {
		resp, err = handle(ctx, &put.PutDeliveryRequest)
	} else {
		info := &grpc.UnaryServerInfo{Server: service, FullMethod: runnelv1.DeliveryService_PutDelivery_FullMethodName}
		resp, err = intercept(ctx, &put.PutDeliveryRequest, info, handle)
	}
	// After any error, the broker may still read the records.
	failed := func(r wire.PutResult) bool { return r.Err != nil }
	if answer, ok := resp.(*wire.DeliveryAnswer); ok && err == nil && s.cfg.ReuseRecords && !slices.ContainsFunc(answer.Results, failed) {
		put.Free()
	}
	return resp, err
}

func (s *deliveryService) put(ctx context.Context, req *runnelv1.PutDeliveryRequest) (*wire.DeliveryAnswer, error) {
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
	answer := &wire.DeliveryAnswer{Results: make([]wire.PutResult, len(results))}
	for i := range results {
		if answer.Results[i].Sequence = results[i].Sequence; results[i].Err != nil {
			answer.Results[i].Err = asError(results[i].Err)
		}
	}
	return answer, wire.Status(err)
}
