package firehose

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/broker"
)

const (
	ownedByAWS = "AWS_OWNED_CMK"
	ownKey     = "CUSTOMER_MANAGED_CMK"
	// serviceKey is the name, on this server, of the key that AWS owns.
	serviceKey = "alias/aws/kinesis"
)

var encryptionErrors = []string{
	awsapi.CodeResourceNotFound, awsapi.CodeResourceInUse, awsapi.CodeInvalidArgument, awsapi.CodeLimitExceeded, codeInvalidKMSResource, awsapi.CodeValidation,
}

const encryptionMember = "DeliveryStreamEncryptionConfigurationInput"

var encryptionInput = shapes.Structure(encryptionMember,
	shapes.Required("KeyType", shapes.Enum(ownedByAWS, ownKey), "the type of key"),
	shapes.Optional("KeyARN", kmsKeyARN, "the key, for CUSTOMER_MANAGED_CMK"),
)

// keyOf is the key that a request names.
func keyOf(r *awsapi.Request) (string, error) {
	c := r.Inner(encryptionMember)
	switch {
	case !r.Has(encryptionMember):
		return serviceKey, nil
	case c.Has("KeyARN") != (c.Text("KeyType") == ownKey):
		return "", awsapi.InvalidArgument("KeyARN is required for CUSTOMER_MANAGED_CMK, and must be omitted for AWS_OWNED_CMK.")
	case c.Has("KeyARN"):
		return c.Text("KeyARN"), nil
	}
	return serviceKey, nil
}

func (s service) startEncryption() awsapi.Operation {
	return awsapi.Operation{
		Name: "StartDeliveryStreamEncryption",
		Doc:  "Starts encrypting new records while they wait for delivery.",
		Input: named("StartDeliveryStreamEncryptionInput",
			shapes.Optional(encryptionMember, encryptionInput, "the key to use; AWS_OWNED_CMK by default, which is alias/aws/kinesis in Runnel"),
		),
		Errors: encryptionErrors, Resource: s.resource,
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			key, err := keyOf(r)
			if err != nil {
				return nil, err
			}
			source, err := s.ownSource(ctx, r)
			if err != nil {
				return nil, err
			}
			return shapes.Empty(s.broker.StartEncryption(ctx, source.Name, key))
		},
	}
}

func (s service) stopEncryption() awsapi.Operation {
	return awsapi.Operation{
		Name: "StopDeliveryStreamEncryption", Doc: "Stops encrypting new records.",
		Input:  named("StopDeliveryStreamEncryptionInput"),
		Errors: encryptionErrors, Resource: s.resource,
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			source, err := s.ownSource(ctx, r)
			if err != nil || source.KeyID == "" {
				return shapes.Empty(err)
			}
			return shapes.Empty(s.broker.StopEncryption(ctx, source.Name, source.KeyID))
		},
	}
}

// ownSource is the stream behind a delivery stream that records are put into.
func (s service) ownSource(ctx context.Context, r *awsapi.Request) (broker.StreamInfo, error) {
	d, err := s.broker.DescribeDelivery(ctx, s.name(r))
	if err != nil {
		return broker.StreamInfo{}, err
	}
	if !d.OwnSource {
		return broker.StreamInfo{}, awsapi.InvalidArgument("This operation is not permitted on KinesisStreamAsSource delivery stream type.")
	}
	return s.broker.Lookup(d.Source)
}

func describeEncryption(o shape.Out, source *broker.StreamInfo) {
	changing := source.Status == broker.StatusUpdating
	switch {
	case source.KeyID == "" && changing:
		o.Text("Status", "DISABLING")
	case source.KeyID == "":
		o.Text("Status", "DISABLED")
	case changing:
		o.Text("Status", "ENABLING")
	default:
		o.Text("Status", "ENABLED")
	}
	switch source.KeyID {
	case "":
	case serviceKey:
		o.Text("KeyType", ownedByAWS)
	default:
		o.Text("KeyType", ownKey)
		o.Text("KeyARN", source.KeyID)
	}
}
