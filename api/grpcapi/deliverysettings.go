package grpcapi

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/keyring"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

func errTooManyTags(n int) error {
	return stream.Errorf(stream.CodeInvalidArgument, "a request can specify at most %d tags, not %d", metadata.MaxTags, n)
}

// tagsOf checks tags and puts them in order.
func tagsOf(m map[string]string) (tags []broker.Tag, err error) {
	if len(m) > metadata.MaxTags {
		return nil, errTooManyTags(len(m))
	}
	for _, key := range slices.Sorted(maps.Keys(m)) {
		if err := definition.CheckTag(key, m[key]); err != nil {
			return nil, err
		}
		tags = append(tags, broker.Tag{Key: key, Value: m[key]})
	}
	return tags, nil
}

func (s *deliveryService) TagDelivery(ctx context.Context, req *runnelv1.TagDeliveryRequest) (*runnelv1.TagDeliveryResponse, error) {
	tags, err := tagsOf(req.GetTags())
	if err == nil {
		err = s.broker.TagDelivery(ctx, req.GetName(), tags, nil)
	}
	return &runnelv1.TagDeliveryResponse{}, wire.Status(err)
}

func (s *deliveryService) UntagDelivery(ctx context.Context, req *runnelv1.UntagDeliveryRequest) (*runnelv1.UntagDeliveryResponse, error) {
	keys := req.GetKeys()
	if len(keys) > metadata.MaxTags {
		return nil, wire.Status(errTooManyTags(len(keys)))
	}
	for _, key := range keys {
		if err := definition.CheckTag(key, ""); err != nil {
			return nil, wire.Status(err)
		}
	}
	return &runnelv1.UntagDeliveryResponse{}, wire.Status(s.broker.TagDelivery(ctx, req.GetName(), nil, keys))
}

func (s *deliveryService) ListDeliveryTags(ctx context.Context, req *runnelv1.ListDeliveryTagsRequest) (*runnelv1.ListDeliveryTagsResponse, error) {
	d, err := s.broker.DescribeDelivery(ctx, req.GetName())
	resp := &runnelv1.ListDeliveryTagsResponse{Tags: make(map[string]string, len(d.Tags))}
	for _, t := range d.Tags {
		resp.Tags[t.Key] = t.Value
	}
	return resp, wire.Status(err)
}

// ownSource is the stream behind a delivery stream that records are put into.
func (s *deliveryService) ownSource(ctx context.Context, name string) (broker.StreamInfo, error) {
	d, err := s.broker.DescribeDelivery(ctx, name)
	if err != nil {
		return broker.StreamInfo{}, err
	}
	if !d.OwnSource {
		return broker.StreamInfo{}, stream.Errorf(stream.CodeInvalidArgument, "cannot change the encryption of delivery stream %s: it inherits encryption from its source stream %s", name, d.Source)
	}
	return s.broker.Latest(ctx, d.Source)
}

func (s *deliveryService) StartDeliveryEncryption(
	ctx context.Context, req *runnelv1.StartDeliveryEncryptionRequest,
) (*runnelv1.StartDeliveryEncryptionResponse, error) {
	source, err := s.ownSource(ctx, req.GetName())
	if err == nil {
		err = s.broker.StartEncryption(ctx, source.Name, cmp.Or(req.GetKey(), keyring.DefaultAlias))
	}
	return &runnelv1.StartDeliveryEncryptionResponse{}, wire.Status(err)
}

func (s *deliveryService) StopDeliveryEncryption(
	ctx context.Context, req *runnelv1.StopDeliveryEncryptionRequest,
) (*runnelv1.StopDeliveryEncryptionResponse, error) {
	source, err := s.ownSource(ctx, req.GetName())
	if err == nil && source.KeyID != "" {
		err = s.broker.StopEncryption(ctx, source.Name, source.KeyID)
	}
	return &runnelv1.StopDeliveryEncryptionResponse{}, wire.Status(err)
}
