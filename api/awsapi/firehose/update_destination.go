package firehose

import (
	"context"
	"strconv"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/api/internal/rights"
	"github.com/runnel-io/runnel/delivery/definition"
)

// theDestination is the id of the one destination that a delivery stream has.
const theDestination = "destinationId-000000000001"

func (s service) update() awsapi.Operation {
	return awsapi.Operation{
		Name: "UpdateDestination",
		Doc:  "Updates the destination of an ACTIVE delivery stream. Omitted members keep their values.",
		Notes: []string{
			"The caller also needs kinesis:GetRecords on the source stream, and glue:GetTable on the table used for format conversion. " +
				"Naming another secret in SecretsManagerConfiguration, or sending the secret to another address, requires firehose:CreateDeliveryStream.",
		},
		Input: named("UpdateDestinationInput", append([]shape.Member{
			shapes.Required("CurrentDeliveryStreamVersionId", version, "the current version, from DescribeDeliveryStream"),
			shapes.Required("DestinationId", destinationID, "the destination"),
		}, destinationMembers(true)...)...),
		Errors: []string{
			awsapi.CodeInvalidArgument, awsapi.CodeResourceInUse, awsapi.CodeResourceNotFound, codeConcurrentModification, awsapi.CodeValidation,
		},
		Resource: s.resource,
		Also:     s.early(func(r *awsapi.Request) []awsapi.Right { return schemaRights(r, updateEnd) }),
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			old, err := s.broker.DescribeDelivery(ctx, s.name(r))
			if err != nil {
				return nil, err
			}
			d, err := definition.Decode(old.Definition)
			if err != nil {
				return nil, err
			}
			if r.Text("DestinationId") != theDestination {
				return nil, awsapi.InvalidArgument("Destination Id " + r.Text("DestinationId") + " not found")
			}
			if err := change(d, r); err != nil {
				return nil, err
			}
			// The source is looked up first: the rights checked must not be those of an earlier stream.
			if source, err := s.broker.Lookup(old.Source); err == nil && !old.OwnSource {
				d.Source.CreatedMs = source.CreatedMs
			}
			b, err := s.encode(ctx, r, d, func(c rights.Caller) error { return c.Update(&old, d) })
			if err != nil {
				return nil, err
			}
			current, _ := strconv.ParseUint(r.Text("CurrentDeliveryStreamVersionId"), 10, 31) // 0, of more digits, is no version
			return shapes.Empty(s.broker.UpdateDelivery(ctx, old.Name, int(current), b))
		},
	}
}

// create sets the destination that a request names.
func create(d *definition.Definition, r *awsapi.Request) error {
	kind, said, err := destinationOf(r, configurationEnd, "Exactly one destination configuration is supported for a Firehose")
	if err != nil {
		return err
	}
	return kind.apply(d, said)
}

// change changes the destination to what a request says.
func change(d *definition.Definition, r *awsapi.Request) error {
	kind, said, err := destinationOf(r, updateEnd, "Exactly one destination update is supported for a Firehose")
	if err != nil {
		return err
	}
	if !kind.is(d) {
		return awsapi.InvalidArgument("Changing the destination type to or from " + kind.name + " is not supported at this time.")
	}
	return kind.apply(d, said)
}
