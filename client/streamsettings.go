package client

import (
	"context"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

var modes = map[Mode]runnelv1.StreamMode{
	"":          runnelv1.StreamMode_STREAM_MODE_UNSPECIFIED,
	Provisioned: runnelv1.StreamMode_STREAM_MODE_PROVISIONED,
	OnDemand:    runnelv1.StreamMode_STREAM_MODE_ON_DEMAND,
}

// modeMessage lets the server see and refuse a mode that there is not.
func modeMessage(m Mode) runnelv1.StreamMode {
	if known, ok := modes[m]; ok {
		return known
	}
	return -1
}

func distribution(auto bool) runnelv1.RecordDistribution {
	if auto {
		return runnelv1.RecordDistribution_RECORD_DISTRIBUTION_AUTO
	}
	return runnelv1.RecordDistribution_RECORD_DISTRIBUTION_PARTITION_KEY
}

// CreateStream starts creating a stream. Use WaitActive to wait until it is ready.
func (c *Client) CreateStream(ctx context.Context, name string, spec StreamSpec) error {
	if spec.Shards == 0 && spec.Mode != OnDemand {
		spec.Shards = 1
	}
	_, err := c.streams(mutating).CreateStream(ctx, &runnelv1.CreateStreamRequest{
		Name: name, Shards: count(spec.Shards), RetentionHours: count(spec.RetentionHours), Mode: modeMessage(spec.Mode),
		MaxRecordKib: count(spec.MaxRecordKiB), WarmMibps: count(spec.WarmMiBps), Distribution: distribution(spec.AutoKeys),
		Compression: spec.Compression.message(),
	})
	return err
}

// SetMode switches a stream between provisioned and on-demand capacity mode, keeping its current
// shards. The stream is briefly UPDATING, as it is after SetMaxRecord and SetWarmThroughput.
func (c *Client) SetMode(ctx context.Context, name string, mode Mode) error {
	return c.update(ctx, &runnelv1.UpdateStreamRequest{Stream: name, Change: &runnelv1.UpdateStreamRequest_Mode{Mode: modeMessage(mode)}})
}

// SetMaxRecord sets the maximum size of a record, data and key combined, from 1,024 to 10,240 KiB.
func (c *Client) SetMaxRecord(ctx context.Context, name string, kib int) error {
	return c.update(ctx, &runnelv1.UpdateStreamRequest{Stream: name, Change: &runnelv1.UpdateStreamRequest_MaxRecordKib{MaxRecordKib: count(kib)}})
}

// SetWarmThroughput sets the write throughput, in MiB/s, for which an on-demand stream keeps
// capacity ready. With 0, the stream scales only in response to traffic.
func (c *Client) SetWarmThroughput(ctx context.Context, name string, mibps int) error {
	return c.update(ctx, &runnelv1.UpdateStreamRequest{Stream: name, Change: &runnelv1.UpdateStreamRequest_WarmMibps{WarmMibps: count(mibps)}})
}

// SetAutoKeys sets how an on-demand stream assigns records to shards. If auto is true, the cluster
// spreads them evenly, with no ordering guarantee. Otherwise the partition key determines the
// shard.
func (c *Client) SetAutoKeys(ctx context.Context, name string, auto bool) error {
	return c.update(ctx, &runnelv1.UpdateStreamRequest{Stream: name, Change: &runnelv1.UpdateStreamRequest_Distribution{Distribution: distribution(auto)}})
}

func (c *Client) update(ctx context.Context, req *runnelv1.UpdateStreamRequest) error {
	_, err := c.streams(mutating).UpdateStream(ctx, req)
	return err
}
