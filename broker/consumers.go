package broker

import (
	"context"

	"github.com/runnel-io/runnel/broker/internal/control"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/stream"
)

// ConsumerInfo describes a registered consumer at one moment.
type ConsumerInfo struct {
	Name       string
	ARN        string
	Status     string // CREATING, ACTIVE or DELETING
	CreatedSec int64
	Stream     string
	StreamARN  string
	Filter     string // the pattern of the attached filter, or ""
}

func (b *Broker) consumerInfo(name string, c *metadata.Consumer) ConsumerInfo {
	return ConsumerInfo{
		Name: c.Name, ARN: b.consumerARN(name, c.Name, c.CreatedSec), Status: c.StatusAt(b.cluster.MetadataTimeMs()).String(),
		CreatedSec: c.CreatedSec, Stream: name, StreamARN: b.StreamARN(name), Filter: c.Filter,
	}
}

// RegisterConsumer adds a consumer to a stream. It is CREATING when the call returns.
func (b *Broker) RegisterConsumer(ctx context.Context, name, consumer string, tags []Tag) (ConsumerInfo, error) {
	if err := stream.CheckName(consumer); err != nil {
		return ConsumerInfo{}, err
	}
	a, err := b.control.ProposeSetting(ctx, &metadata.RegisterConsumer{Stream: name, Name: consumer, Tags: tags})
	if err != nil {
		return ConsumerInfo{}, err
	}
	if a.Consumer == nil {
		return ConsumerInfo{}, stream.Errorf(stream.CodeInternal, "consumer registration returned no result")
	}
	info := b.consumerInfo(name, a.Consumer)
	info.Status = metadata.ConsumerCreating.String()
	return info, nil
}

// DeregisterConsumer removes a consumer and ends its subscriptions. It is DELETING when the call
// returns.
func (b *Broker) DeregisterConsumer(ctx context.Context, r Resource) error {
	_, err := b.control.ProposeSetting(ctx, &metadata.DeregisterConsumer{Resource: r})
	return err
}

// DescribeConsumer describes a registered consumer.
func (b *Broker) DescribeConsumer(ctx context.Context, r Resource) (ConsumerInfo, error) {
	s, c, err := b.resource(ctx, control.OpDescribeConsumer, r)
	if err != nil {
		return ConsumerInfo{}, err
	}
	if c == nil {
		return ConsumerInfo{}, stream.Errorf(stream.CodeInvalidArgument, "a consumer name is required")
	}
	return b.consumerInfo(s.Name, c), nil
}

// ListConsumers lists a stream's consumers in name order, starting after the given name.
func (b *Broker) ListConsumers(ctx context.Context, name, after string, limit int) (list []ConsumerInfo, more bool, err error) {
	s, _, err := b.resource(ctx, control.OpListConsumers, Resource{Stream: name})
	if err != nil {
		return nil, false, err
	}
	for _, c := range s.Consumers(b.cluster.MetadataTimeMs()) {
		if c.Name <= after {
			continue
		}
		if len(list) == limit {
			return list, true, nil
		}
		list = append(list, b.consumerInfo(name, c))
	}
	return list, false, nil
}
