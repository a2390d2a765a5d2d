package firehose

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/delivery/definition"
)

func (s service) describe() awsapi.Operation {
	return awsapi.Operation{
		Name: "DescribeDeliveryStream",
		Doc:  "Returns the configuration and status of a delivery stream.",
		Input: named("DescribeDeliveryStreamInput",
			shapes.Optional("Limit", pageLimit, "maximum number of destinations; a delivery stream has only one"),
			shapes.Optional("ExclusiveStartDestinationId", destinationID, "list destinations after this one; a delivery stream has only one"),
		),
		Errors:   []string{awsapi.CodeResourceNotFound, awsapi.CodeValidation},
		Resource: s.resource,
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			d, err := s.broker.DescribeDelivery(ctx, s.name(r))
			if err != nil {
				return nil, err
			}
			def, err := definition.Decode(d.Definition)
			if err != nil {
				return nil, err
			}
			source, _ := s.broker.Lookup(d.Source) // not there while the delivery stream comes or goes
			if d.Status == metadata.DeliveryCreating && d.KeyID != "" {
				source.KeyID, source.Status = d.KeyID, broker.StatusUpdating
			}
			return func(o shape.Out) {
				o.Struct("DeliveryStreamDescription", func(o shape.Out) { s.description(o, &d, def, &source) })
			}, nil
		},
	}
}

func (s service) description(o shape.Out, d *broker.Delivery, def *definition.Definition, source *broker.StreamInfo) {
	_, name := s.home.Split(d.Name)
	o.Text("DeliveryStreamName", name)
	o.Text("DeliveryStreamARN", s.home.DeliveryARN(d.Name))
	o.Text("DeliveryStreamStatus", d.Status.String())
	o.Text("DeliveryStreamType", typeOf(d))
	if d.OwnSource {
		o.Struct("DeliveryStreamEncryptionConfiguration", func(o shape.Out) { describeEncryption(o, source) })
	}
	o.Text("VersionId", versionID(d.Version))
	o.Time("CreateTimestamp", d.CreatedMs)
	if d.UpdatedMs != 0 {
		o.Time("LastUpdateTimestamp", d.UpdatedMs)
	}
	describeSource(o, d, &def.Source)
	o.List("Destinations", func(o shape.Out) {
		o.Item(func(o shape.Out) {
			o.Text("DestinationId", theDestination)
			describeAsSet(o, def)
		})
	})
	o.Bool("HasMoreDestinations", false)
}

// describeAsSet is describeDestination with the HEC token and the query of an HTTP endpoint's URL.
// AWS returns both, and Terraform compares them with its configuration. All other outputs mask them.
func describeAsSet(o shape.Out, d *definition.Definition) {
	switch {
	case d.HTTP != nil:
		o.Struct("HttpEndpoint"+descriptionEnd, func(o shape.Out) { describeEndpoint(o, d, d.HTTP.URL) })
	case d.Splunk != nil && d.Splunk.Token != definition.Missing:
		o.Struct("Splunk"+descriptionEnd, func(o shape.Out) {
			describeSplunk(o, d)
			describeTexts(o, "HECToken", string(d.Splunk.Token))
		})
	default:
		describeDestination(o, d)
	}
}

func typeOf(d *broker.Delivery) string {
	if d.OwnSource {
		return directPut
	}
	return fromKinesis
}

func describeSource(o shape.Out, d *broker.Delivery, source *definition.Source) {
	switch {
	case !d.OwnSource:
		o.Struct("Source", func(o shape.Out) {
			o.Struct("KinesisStreamSourceDescription", func(o shape.Out) {
				o.Text("KinesisStreamARN", source.StreamARN)
				o.Text("RoleARN", source.Role)
				if d.ActiveMs != 0 {
					o.Time("DeliveryStartTimestamp", d.ActiveMs)
				}
			})
		})
	case source.ThroughputMiB != 0:
		o.Struct("Source", func(o shape.Out) {
			o.Struct("DirectPutSourceDescription", func(o shape.Out) { o.Int("ThroughputHintInMBs", int64(source.ThroughputMiB)) })
		})
	}
}
