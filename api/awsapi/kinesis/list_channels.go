package kinesis

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
)

// channelsPage is the kind of ListChannels' page tokens. They hold the last full name.
const channelsPage = "ListChannels"

func (s service) listChannels() awsapi.Operation {
	return awsapi.Operation{
		Name: "ListChannels",
		Doc:  "Lists the channels of the account and region, optionally only those of given streams.",
		Input: shapes.Structure("ListChannelsInput",
			shapes.Optional("MaxResults", pageLimit, "channels per page; 100 by default, and larger values are reduced to 100"),
			shapes.Optional("NextToken", nextToken, "the token from the previous page"),
			shapes.Optional("StreamFilter", &shape.Shape{Kind: shape.List, Name: "StreamFilterList", Element: shapes.Structure("StreamFilter",
				shapes.Required("StreamARN", streamARN, "a stream"),
				shapes.Optional("StreamCreationTimestamp", timestamp, "distinguishes streams that have had the same name"),
			)}, "list only the channels of these streams"),
		),
		Errors:   []string{awsapi.CodeInvalidArgument, awsapi.CodeLimitExceeded, awsapi.CodeExpiredNextToken},
		Resource: awsapi.WholeAccount,
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			after, err := s.resumeAfter(r, channelsPage, r.Caller.Realm.Channels())
			if err != nil {
				return nil, err
			}
			of, err := s.channelFilter(r)
			if err != nil {
				return nil, err
			}
			all, err := s.broker.ListDeliveries(ctx, r.Caller.Realm.Channels(), after)
			if err != nil {
				return nil, err
			}
			most, token := int(min(r.Int("MaxResults", maxDescribed), maxDescribed)), ""
			var page []describedChannel
			for _, d := range all {
				c, err := describedAs(d)
				if err != nil {
					return nil, err
				}
				if !of(&c) {
					continue
				}
				if len(page) == most {
					token = s.broker.SealPage(channelsPage, []byte(page[most-1].Name))
					break
				}
				page = append(page, c)
			}
			return func(o shape.Out) {
				shapes.WriteList(o, "ChannelSummaries", page, func(o shape.Out, c describedChannel) { s.channelSummary(o, r, &c) })
				shapes.WriteText(o, "NextToken", token)
			}, nil
		},
	}
}

func (s service) channelSummary(o shape.Out, r *awsapi.Request, c *describedChannel) {
	s.identified(o, r, c)
	kind := "S3"
	if c.asked.Channel.Table != nil {
		kind = "S3_TABLES"
	}
	o.Text("ChannelDestinationType", kind)
	o.List("Streams", func(o shape.Out) {
		o.Item(func(o shape.Out) {
			o.Text("StreamARN", c.asked.Source.StreamARN)
			o.Time("StreamCreationTimestamp", c.asked.Channel.StreamCreatedMs)
		})
	})
}

// channelFilter tells which channels StreamFilter lists.
func (s service) channelFilter(r *awsapi.Request) (func(*describedChannel) bool, error) {
	if !r.Has("StreamFilter") {
		return func(*describedChannel) bool { return true }, nil
	}
	type incarnation struct {
		name    string
		created int64 // second; -1 is any
	}
	wanted := map[incarnation]bool{}
	for _, f := range r.List("StreamFilter") {
		name, err := s.streamOfARN(r, f.Text("StreamARN"))
		if err != nil {
			return nil, err
		}
		created := int64(-1)
		if f.Has("StreamCreationTimestamp") {
			created = f.Int("StreamCreationTimestamp", 0) / 1000
		}
		wanted[incarnation{name, created}] = true
	}
	return func(c *describedChannel) bool {
		return wanted[incarnation{c.Source, -1}] || wanted[incarnation{c.Source, c.asked.Channel.StreamCreatedMs / 1000}]
	}, nil
}
