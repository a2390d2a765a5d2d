package operatorapi

import (
	"cmp"
	"context"
	"fmt"
	"math"

	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/core/filter"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/stream"
)

// setConsumerFilter is not a kinesis action, so that policies written for AWS do not grant it. A filter
// makes an application miss records without any change on its side.
const setConsumerFilter = "runnel:SetConsumerFilter"

type filterServer struct {
	runnelv1.UnimplementedFilterServiceServer
	broker *broker.Broker
	home   stream.Realm
}

// RegisterFilters serves FilterService. home is the realm of plain names.
func RegisterFilters(r *service.Registry, b *broker.Broker, home stream.Realm) {
	s := &filterServer{broker: b, home: home}
	list := grpcapi.Allow(byStream[*runnelv1.ListFiltersRequest](home), "kinesis:ListStreamConsumers")
	runnelv1.RegisterFilterServiceServer(r.GRPC(grpcapi.Rules{
		runnelv1.FilterService_ListFilters_FullMethodName:       list.Unaudited(), // the console polls it
		runnelv1.FilterService_SetConsumerFilter_FullMethodName: grpcapi.Allow(s.consumerARN, setConsumerFilter),
		runnelv1.FilterService_SetGroupFilter_FullMethodName:    grpcapi.Allow(byStream[*runnelv1.SetGroupFilterRequest](home), "runnel:SetGroupFilter"),
	}), s)
}

func (s *filterServer) consumerARN(_ context.Context, req *runnelv1.SetConsumerFilterRequest) (string, error) {
	if err := cmp.Or(stream.CheckFullName(req.GetStream()), stream.CheckName(req.GetConsumer())); err != nil {
		return "", err
	}
	return s.broker.ConsumerARN(req.GetStream(), req.GetConsumer()), nil
}

func (s *filterServer) ListFilters(ctx context.Context, req *runnelv1.ListFiltersRequest) (*runnelv1.ListFiltersResponse, error) {
	if err := stream.CheckFullName(req.GetStream()); err != nil {
		return nil, wire.Status(err)
	}
	consumers, _, err := s.broker.ListConsumers(ctx, req.GetStream(), "", math.MaxInt)
	if err != nil {
		return nil, wire.Status(err)
	}
	counts, partial := s.broker.Filters().Records(ctx, req.GetStream())
	resp := &runnelv1.ListFiltersResponse{Others: countsMessage(counts[""]), Partial: partial}
	for _, c := range consumers {
		resp.Consumers = append(resp.Consumers, &runnelv1.ConsumerFilter{Consumer: c.Name, Pattern: c.Filter, Counts: countsMessage(counts[c.Name])})
	}
	return resp, nil
}

func countsMessage(n [filter.Verdicts]uint64) *runnelv1.FilterCounts {
	return &runnelv1.FilterCounts{Matched: n[filter.Matched], Unmatched: n[filter.Unmatched], NotJson: n[filter.NotJSON], Unexamined: n[filter.Unexamined]}
}

func (s *filterServer) SetConsumerFilter(ctx context.Context, req *runnelv1.SetConsumerFilterRequest) (*runnelv1.SetConsumerFilterResponse, error) {
	_, invalid := s.consumerARN(ctx, req)
	pattern, err := filter.Canonical(req.GetPattern())
	if err := cmp.Or(invalid, err); err != nil {
		return nil, wire.Status(err)
	}
	of := broker.Resource{Stream: req.GetStream(), Consumer: req.GetConsumer()}
	info, err := s.broker.DescribeConsumer(ctx, of)
	if err != nil {
		return nil, wire.Status(err)
	}
	grpcapi.AuditAs(ctx, fmt.Sprintf("%s filter=%s", info.ARN, cmp.Or(pattern, "none")))
	// The rule saw the ARN that this node knew, and the consumer may have been registered since.
	if err := grpcapi.Authorize(ctx, setConsumerFilter, info.ARN); err != nil {
		return nil, wire.Status(err)
	}
	of.CreatedSec = info.CreatedSec
	return &runnelv1.SetConsumerFilterResponse{}, wire.Status(s.broker.SetConsumerFilter(ctx, of, pattern))
}

func (s *filterServer) SetGroupFilter(ctx context.Context, req *runnelv1.SetGroupFilterRequest) (*runnelv1.SetGroupFilterResponse, error) {
	name, group := req.GetStream(), req.GetGroup()
	pattern, err := filter.Canonical(req.GetPattern())
	if err := cmp.Or(stream.CheckFullName(name), stream.CheckName(group), err); err != nil {
		return nil, wire.Status(err)
	}
	grpcapi.AuditAs(ctx, fmt.Sprintf("%s group=%s filter=%s", s.home.ARN(name), group, cmp.Or(pattern, "none")))
	return &runnelv1.SetGroupFilterResponse{}, wire.Status(s.broker.SetGroupFilter(ctx, name, group, pattern))
}
