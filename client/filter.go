package client

import (
	"context"
	"unicode/utf8"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

// WithFilter makes the server send only the records that match a pattern, on the partition key and
// on JSON data:
//
//	client.WithFilter(`{"partitionKey": [{"prefix": "eu-"}], "data": {"total": [{"numeric": [">=", 100]}]}}`)
//
// Subscription.Position advances over the skipped records. An aggregate is sent whole if one of its records
// matches. An invalid pattern fails with stream.CodeValidation, and a cluster that cannot filter with
// stream.CodeInvalidArgument. docs/streams/filters.md describes the patterns. By default, or with "", there is no filter.
func WithFilter(pattern string) SubscribeOption { return func(s *subscribing) { s.filter = pattern } }

// Skipped counts stored records that a filter has kept from a reader.
type Skipped struct {
	Stream, Shard string
	Records       uint64
	NotJSON       uint64 // those among Records that were skipped because their data is not JSON
}

// OnSkipped calls report with the records that were skipped since its last call for the shard, by
// WithFilter or by the filter of a registered consumer. Use it to notice records that are not JSON. Follow
// calls report from several goroutines. After a lost connection, some records may be counted again.
func OnSkipped(report func(Skipped)) SubscribeOption {
	return func(s *subscribing) { s.onSkipped = report }
}

// countSkipped takes the totals of the subscription's current connection.
func (s *Subscription) countSkipped(records, notJSON uint64) {
	if records > s.skipped.Records && s.opts.onSkipped != nil {
		s.opts.onSkipped(Skipped{s.name, s.shard, records - s.skipped.Records, notJSON - s.skipped.NotJSON})
	}
	s.skipped.Records, s.skipped.NotJSON = records, notJSON
}

// checkFilter rejects what could not be sent, and would end the call that other subscriptions share.
// The server checks the rest.
func checkFilter(pattern string) error {
	const maxBytes = 4096
	switch {
	case len(pattern) > maxBytes:
		return stream.Errorf(stream.CodeValidation, "invalid filter: the pattern has %d bytes; the limit is %d", len(pattern), maxBytes)
	case !utf8.ValidString(pattern):
		return stream.Errorf(stream.CodeValidation, "invalid filter: the pattern is not valid UTF-8")
	}
	return nil
}

func errFilterIgnored() error {
	return stream.Errorf(stream.CodeInvalidArgument, "the node does not support filters; upgrade every node, then run `runnel cluster finalize`")
}

// FilterCounts are stored records by what a filter decided, summed over the nodes since each one started.
type FilterCounts struct {
	Matched    uint64
	Unmatched  uint64 // skipped because a condition did not hold
	NotJSON    uint64 // skipped because a condition was on data that is not JSON
	Unexamined uint64 // sent although they may not match, because examining them would cost too much
}

// ConsumerFilter is a registered consumer with its filter.
type ConsumerFilter struct {
	Consumer string
	Pattern  string // "" if it has no filter
	Counts   FilterCounts
}

// Filters describes the filtering of a stream. For the filters of consumer groups, see ConsumerGroup.Filter.
type Filters struct {
	Consumers []ConsumerFilter // all registered consumers, in name order
	Others    FilterCounts     // of all subscriptions without a registered consumer
	Partial   bool             // a node did not respond, so its counts are missing
}

func (c *Client) filters() runnelv1.FilterServiceClient {
	return runnelv1.NewFilterServiceClient(serviceConn{c})
}

// ListFilters returns a stream's registered consumers with their filters, and what filters have counted.
func (c *Client) ListFilters(ctx context.Context, name string) (Filters, error) {
	resp, err := c.filters().ListFilters(ctx, &runnelv1.ListFiltersRequest{Stream: name})
	consumers := convertAll(resp.GetConsumers(), func(m *runnelv1.ConsumerFilter) ConsumerFilter {
		return ConsumerFilter{m.GetConsumer(), m.GetPattern(), filterCounts(m.GetCounts())}
	})
	return Filters{consumers, filterCounts(resp.GetOthers()), resp.GetPartial()}, err
}

func filterCounts(m *runnelv1.FilterCounts) FilterCounts {
	return FilterCounts{m.GetMatched(), m.GetUnmatched(), m.GetNotJson(), m.GetUnexamined()}
}

// SetConsumerFilter attaches a filter to a registered consumer, or removes it if pattern is "". It applies
// to all subscriptions of the consumer, including those of the KCL and the AWS SDKs, and reaches running
// ones within about a second.
func (c *Client) SetConsumerFilter(ctx context.Context, name, consumer, pattern string) error {
	_, err := c.filters().SetConsumerFilter(ctx, &runnelv1.SetConsumerFilterRequest{Stream: name, Consumer: consumer, Pattern: pattern})
	return err
}

// SetGroupFilter changes the filter that a consumer group's members must have, or removes it if pattern
// is "". The checkpoints stay. It fails with stream.CodeInUse if the group has members.
func (c *Client) SetGroupFilter(ctx context.Context, name, group, pattern string) error {
	_, err := c.filters().SetGroupFilter(ctx, &runnelv1.SetGroupFilterRequest{Stream: name, Group: group, Pattern: pattern})
	return err
}
