package grpcapi

import (
	"cmp"
	"context"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/core/compression"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

const (
	minRecordKiB = stream.DefaultMaxRecordBytes >> 10
	maxRecordKiB = stream.MaxRecordBytes >> 10
	maxWarmMiBps = 10_240
)

func (s *streamService) CreateStream(ctx context.Context, req *runnelv1.CreateStreamRequest) (*runnelv1.CreateStreamResponse, error) {
	spec, err := streamSpec(req)
	if err == nil {
		err = s.broker.CreateStream(ctx, spec)
	}
	return &runnelv1.CreateStreamResponse{}, wire.Status(err)
}

func streamSpec(req *runnelv1.CreateStreamRequest) (broker.StreamSpec, error) {
	spec := broker.StreamSpec{
		Name: req.GetName(), Shards: int(req.GetShards()), RetentionHours: int(req.GetRetentionHours()),
		MaxRecordKiB: int(req.GetMaxRecordKib()), WarmMiBps: int(req.GetWarmMibps()),
		Compression: compression.Setting(req.GetCompression()), // the numbers are the same
	}
	errs := []error{stream.CheckFullName(req.GetName())}
	if req.GetMode() != runnelv1.StreamMode_STREAM_MODE_UNSPECIFIED {
		onDemand, err := isOnDemand(req.GetMode())
		spec.OnDemand, errs = onDemand, append(errs, err)
	}
	if req.GetDistribution() != runnelv1.RecordDistribution_RECORD_DISTRIBUTION_UNSPECIFIED {
		scatter, err := isAuto(req.GetDistribution())
		spec.ScatterKeys, errs = scatter, append(errs, err)
	}
	if spec.OnDemand {
		errs = append(errs, checkRange("shard count of an on-demand stream", req.GetShards(), 0, 0))
	} else {
		errs = append(errs, checkRange("shards", req.GetShards(), 1, maxCount))
	}
	if req.GetRetentionHours() != 0 {
		errs = append(errs, checkRetention(req.GetRetentionHours()))
	}
	if req.GetMaxRecordKib() != 0 {
		errs = append(errs, checkRecordKiB(req.GetMaxRecordKib()))
	}
	if !spec.OnDemand && (spec.ScatterKeys || spec.WarmMiBps > 0) {
		errs = append(errs, stream.Errorf(stream.CodeInvalidArgument, "warm throughput and automatic record distribution require an on-demand stream"))
	}
	return spec, cmp.Or(append(errs, checkWarm(req.GetWarmMibps()))...)
}

func checkRecordKiB(kib uint32) error {
	return checkRange("maximum record size in KiB", kib, minRecordKiB, maxRecordKiB)
}

func checkWarm(mibps uint32) error {
	return checkRange("warm throughput in MiB/s", mibps, 0, maxWarmMiBps)
}

func isOnDemand(m runnelv1.StreamMode) (bool, error) {
	if m != runnelv1.StreamMode_STREAM_MODE_ON_DEMAND && m != runnelv1.StreamMode_STREAM_MODE_PROVISIONED {
		return false, stream.Errorf(stream.CodeValidation, "unknown stream mode %d", m)
	}
	return m == runnelv1.StreamMode_STREAM_MODE_ON_DEMAND, nil
}

func isAuto(d runnelv1.RecordDistribution) (bool, error) {
	if d != runnelv1.RecordDistribution_RECORD_DISTRIBUTION_AUTO && d != runnelv1.RecordDistribution_RECORD_DISTRIBUTION_PARTITION_KEY {
		return false, stream.Errorf(stream.CodeValidation, "unknown record distribution %d", d)
	}
	return d == runnelv1.RecordDistribution_RECORD_DISTRIBUTION_AUTO, nil
}

func (s *streamService) UpdateStream(ctx context.Context, req *runnelv1.UpdateStreamRequest) (*runnelv1.UpdateStreamResponse, error) {
	err := stream.CheckFullName(req.GetStream())
	if err == nil {
		err = s.update(ctx, req)
	}
	return &runnelv1.UpdateStreamResponse{}, wire.Status(err)
}

func (s *streamService) update(ctx context.Context, req *runnelv1.UpdateStreamRequest) error {
	name := req.GetStream()
	switch c := req.GetChange().(type) {
	case *runnelv1.UpdateStreamRequest_Mode:
		onDemand, err := isOnDemand(c.Mode)
		if err != nil {
			return err
		}
		return s.broker.SetStreamMode(ctx, name, onDemand, 0)
	case *runnelv1.UpdateStreamRequest_MaxRecordKib:
		if err := checkRecordKiB(c.MaxRecordKib); err != nil {
			return err
		}
		return s.broker.SetMaxRecordSize(ctx, name, int(c.MaxRecordKib))
	case *runnelv1.UpdateStreamRequest_WarmMibps:
		if err := checkWarm(c.WarmMibps); err != nil {
			return err
		}
		_, err := s.broker.SetWarmThroughput(ctx, name, int(c.WarmMibps))
		return err
	case *runnelv1.UpdateStreamRequest_Distribution:
		auto, err := isAuto(c.Distribution)
		if err != nil {
			return err
		}
		return s.broker.SetDistribution(ctx, name, auto)
	}
	return stream.Errorf(stream.CodeValidation, "the request specifies no change, or a type of change that this node does not support")
}
