package kinesis

import (
	"context"
	"fmt"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/api/internal/rights"
	"github.com/runnel-io/runnel/stream"
)

func (s service) updateChannel() awsapi.Operation {
	return awsapi.Operation{
		Name: "UpdateChannel",
		Doc:  "Changes the data freshness or logging configuration of a channel.",
		Input: shapes.Structure("UpdateChannelInput",
			shapes.Required("ChannelARN", channelARN, "the channel"),
			shapes.Optional("S3DestinationConfiguration", shapes.Structure("S3DestinationUpdateInput",
				shapes.Required("DataFreshnessInSeconds", freshness, "how long records may be buffered before delivery")), "for a channel that delivers to a bucket"),
			shapes.Optional("S3TablesDestinationConfiguration", shapes.Structure("S3TablesDestinationUpdateInput",
				shapes.Required("DataFreshnessInSeconds", freshness, "how long records may be buffered before delivery")), "for a channel that delivers to a table"),
			shapes.Optional("LoggingConfiguration", channelLogging, "where delivery errors are logged"),
		),
		Errors:   settingErrors,
		Resource: s.aboutChannel,
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			if r.Has("S3DestinationConfiguration") && r.Has("S3TablesDestinationConfiguration") {
				return nil, awsapi.InvalidArgument("S3DestinationConfiguration and S3TablesDestinationConfiguration cannot be provided together.")
			}
			name, err := s.channel(r)
			if err != nil {
				return nil, err
			}
			if err := s.reviseChannel(ctx, r, name); err != nil {
				return nil, err
			}
			return s.changedChannel(ctx, r, name, "UPDATING")
		},
	}
}

func (s service) reviseChannel(ctx context.Context, r *awsapi.Request, name string) error {
	d, err := s.broker.LatestDelivery(ctx, name)
	if err != nil {
		return err
	}
	c, err := describedAs(d)
	if err != nil {
		return err
	}
	caller := rights.Caller{Home: s.home, Authorize: r.Authorize}
	if err := caller.Update(&d, c.asked); err != nil {
		return err
	}
	to, place, own, other := c.asked.Channel, "bucket", "S3DestinationConfiguration", "S3TablesDestinationConfiguration"
	if to.Table != nil {
		place, own, other = "table", other, own
	}
	if r.Has(other) {
		return awsapi.InvalidArgument(fmt.Sprintf("Channel %s delivers to a %s. Use %s to update it.", s.plain(name), place, own))
	}
	to.FreshnessSec = int(r.Inner(own).Int("DataFreshnessInSeconds", int64(to.FreshnessSec)))
	applyChannelLogging(to, s.plain(name), r)
	if err := s.authorizeChannel(ctx, r, name, c.asked); err != nil {
		return err
	}
	b, err := c.asked.Encode()
	if err != nil {
		return err
	}
	err = s.broker.UpdateDelivery(ctx, name, int(d.Version), b)
	if stream.CodeOf(err) == stream.CodeFenced {
		return stream.Errorf(stream.CodeInUse, "Channel %s under account %s is being updated by another request.", s.plain(name), s.account(name))
	}
	return err
}
