package firehose

import (
	"cmp"
	"context"
	"fmt"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/api/internal/rights"
	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/stream"
)

const (
	directPut   = "DirectPut"
	fromKinesis = "KinesisStreamAsSource"
)

var deliveryType = shapes.Enum(directPut, fromKinesis, "MSKAsSource", "DatabaseAsSource")

func (s service) create() awsapi.Operation {
	members := []shape.Member{
		shapes.Optional("DeliveryStreamType", deliveryType, "the source: DirectPut (the default) or KinesisStreamAsSource; other types are rejected"),
		shapes.Optional("DirectPutSourceConfiguration", shapes.Structure("DirectPutSourceConfiguration",
			shapes.Required("ThroughputHintInMBs", shapes.Integer(1, 100), "stored and returned; throughput scales with the load")), "for DirectPut"),
		shapes.Optional("KinesisStreamSourceConfiguration", shapes.Structure("KinesisStreamSourceConfiguration",
			shapes.Required("KinesisStreamARN", streamARN, "the stream"),
			shapes.Required("RoleARN", roleARN, roleDoc)), "for KinesisStreamAsSource"),
		missing("MSKSourceConfiguration"),
		missing("DatabaseSourceConfiguration"),
		shapes.Optional(encryptionMember, encryptionInput, "encrypts records while they wait for delivery; DirectPut only"),
	}
	members = append(append(members, destinationMembers(false)...), shapes.Optional("Tags", tagList, "tags"))
	return awsapi.Operation{
		Name: "CreateDeliveryStream",
		Doc:  "Creates a delivery stream. It is ACTIVE when the call returns, or CREATING for the lifecycle delay if one is set.",
		Notes: []string{
			"An unsupported feature is rejected with InvalidArgumentException, which names the member that requests it.",
		},
		Input:    named("CreateDeliveryStreamInput", members...),
		Errors:   []string{awsapi.CodeInvalidArgument, awsapi.CodeLimitExceeded, awsapi.CodeResourceInUse, codeInvalidKMSResource, awsapi.CodeValidation},
		Resource: s.resource,
		Also:     s.early(s.reads),
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			spec, err := s.specOf(ctx, r)
			if err == nil {
				err = s.broker.CreateDelivery(ctx, spec)
			}
			if err != nil {
				return nil, err
			}
			return func(o shape.Out) { o.Text("DeliveryStreamARN", s.home.DeliveryARN(spec.Name)) }, nil
		},
	}
}

// reads returns the rights to what a new delivery stream reads, which its creator can thereby see.
func (s service) reads(r *awsapi.Request) []awsapi.Right {
	all := schemaRights(r, configurationEnd)
	if arn := r.Inner("KinesisStreamSourceConfiguration").Text("KinesisStreamARN"); arn != "" {
		_, full := s.streamOf(arn)
		all = append(all, awsapi.Right{Action: "kinesis:GetRecords", Resource: s.home.ARN(full)})
	}
	return all
}

func (s service) specOf(ctx context.Context, r *awsapi.Request) (spec broker.DeliverySpec, err error) {
	d := &definition.Definition{}
	spec.Name = s.name(r)
	if spec.Source, err = s.sourceOf(ctx, r, &d.Source); err != nil {
		return spec, err
	}
	if err := create(d, r); err != nil {
		return spec, err
	}
	if r.Has(encryptionMember) {
		if spec.KeyID, err = keyOf(r); err != nil {
			return spec, err
		}
	}
	if spec.Tags, err = tagsOf(r); err != nil {
		return spec, err
	}
	spec.Definition, err = s.encode(ctx, r, d, func(c rights.Caller) (err error) {
		for _, right := range s.reads(r) {
			err = cmp.Or(err, c.Authorize(right.Action, right.Resource))
		}
		return err
	})
	return spec, err
}

// sourceOf finds the stream that records come from, "" if they are put.
func (s service) sourceOf(ctx context.Context, r *awsapi.Request, to *definition.Source) (full string, err error) {
	kind := r.Text("DeliveryStreamType")
	switch {
	case kind != "" && kind != directPut && kind != fromKinesis:
		return "", unavailable("DeliveryStreamType " + kind)
	case kind != fromKinesis && r.Has("KinesisStreamSourceConfiguration"):
		return "", awsapi.InvalidArgument("KinesisSourceStreamConfig is only applicable for KinesisStreamAsSource stream type")
	case kind == fromKinesis && !r.Has("KinesisStreamSourceConfiguration"):
		return "", awsapi.InvalidArgument("KinesisSourceStreamConfig must be provided for KinesisStreamAsSource stream type")
	case kind == fromKinesis && r.Has("DirectPutSourceConfiguration"):
		return "", awsapi.InvalidArgument("DirectPutSourceConfiguration is only applicable for DirectPut stream type")
	case kind == fromKinesis && r.Has(encryptionMember):
		return "", awsapi.InvalidArgument(encryptionMember + " is only applicable for DirectPut stream type")
	case kind != fromKinesis:
		to.ThroughputMiB = int(r.Inner("DirectPutSourceConfiguration").Int("ThroughputHintInMBs", 0))
		return "", nil
	}
	source := r.Inner("KinesisStreamSourceConfiguration")
	to.StreamARN, to.Role = source.Text("KinesisStreamARN"), source.Text("RoleARN")
	of, full := s.streamOf(to.StreamARN)
	denied := r.Authorize("kinesis:GetRecords", s.home.ARN(full)) // hides whether the stream exists
	if of != r.Caller.Realm {
		return "", cmp.Or[error](denied, awsapi.InvalidArgument(fmt.Sprintf("Kinesis stream %s belongs to another account or region.", to.StreamARN)))
	}
	info, err := s.latest(ctx, full)
	if err != nil && stream.CodeOf(err).Retryable() {
		return "", err
	}
	if err != nil {
		return "", cmp.Or[error](denied, awsapi.InvalidArgument("KinesisStreamARN: "+awsapi.ErrorOf(err).Message))
	}
	to.CreatedMs = info.CreatedMs
	return full, nil
}

// latest describes a stream from up-to-date metadata, if the broker can.
func (s service) latest(ctx context.Context, name string) (broker.StreamInfo, error) {
	if b, ok := s.broker.(interface {
		Latest(context.Context, string) (broker.StreamInfo, error)
	}); ok {
		return b.Latest(ctx, name)
	}
	return s.broker.Lookup(name)
}

// streamOf is the stream of an ARN that fits its shape, by its full name. In which partition it is
// makes no difference.
func (s service) streamOf(arn string) (of stream.Realm, full string) {
	of, name, _ := awsarn.Parse(arn, "kinesis", "stream/")
	return of, s.home.Full(of, name)
}
