package analytics

import (
	"context"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/control"
	"github.com/runnel-io/runnel/stream"
)

func (s api) discover() awsapi.Operation {
	f := s.creation()
	return awsapi.Operation{
		Name: "DiscoverInputSchema", Doc: "Infers a schema from a sample of a stream, a delivery stream or an object.", Resource: awsapi.WholeAccount,
		Notes: []string{"NOW samples recent records, so no producer has to be running. If the source is empty, the call waits five seconds for a record."},
		Input: structure(
			shapes.Optional("ResourceARN", arnShape, "a stream or a delivery stream"),
			shapes.Optional("S3Configuration", f.objectShape("RoleARN"), "an object, instead of ResourceARN"),
			onlyIf(!s.v2, shapes.Optional("RoleARN", arnShape, "not used")),
			onlyIf(s.v2, shapes.Required("ServiceExecutionRole", arnShape, "not used")),
			shapes.Optional(positionMember, positionShape, "where to sample"),
			shapes.Optional("InputProcessingConfiguration", f.processorShape(), "a pre-processor for the sample")),
		Errors: []string{awsapi.CodeInvalidArgument, codeUnavailable, codeNoSchema},
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			found, err := s.manager.Discover(ctx, r.Authorize, r.Caller.Realm, f.readSample(r.Struct))
			if stream.CodeOf(err) == stream.CodeNotFound { // the model has no ResourceNotFoundException here
				err = awsapi.InvalidArgument(awsapi.ErrorOf(err).Message)
			}
			if err != nil {
				return nil, err
			}
			samples := func(o shape.Out) {
				writeRecords(o, "RawInputRecords", found.Raw)
				writeRecords(o, "ProcessedInputRecords", found.Processed)
			}
			if found.Discovery == nil {
				return nil, s.errorWith(awsapi.Error{Code: codeNoSchema, Message: found.Problem}, samples)
			}
			return func(o shape.Out) {
				o.Struct("InputSchema", schemaReply(found.Schema))
				writeRows(o, "ParsedInputRecords", found.Rows)
				samples(o)
			}, nil
		},
	}
}

func (f form) readSample(v shape.Struct) control.Sample {
	sample := control.Sample{Processor: f.readProcessor(v, nil), From: readPosition(v), Wait: true}
	if arn := v.Text("ResourceARN"); arn != "" {
		sample.Source = &app.Resource{Kind: app.Stream, ARN: arn}
		if strings.Contains(arn, ":deliverystream/") {
			sample.Source.Kind = app.Delivery
		}
	}
	if object, ok := f.inner(v, "S3Configuration"); ok {
		sample.Object = &app.Object{}
		f.readObject(object, "RoleARN", sample.Object)
	}
	return sample
}

func writeRecords(o shape.Out, member string, records [][]byte) {
	o.List(member, func(o shape.Out) {
		for _, record := range records {
			o.Encoder.Text(strings.ToValidUTF8(string(record), "\uFFFD"))
		}
	})
}

func writeRows(o shape.Out, member string, rows [][]*string) {
	o.List(member, func(o shape.Out) {
		for _, row := range rows {
			o.BeginList()
			for _, field := range row {
				if field == nil {
					o.Null()
				} else {
					o.Encoder.Text(*field)
				}
			}
			o.EndList()
		}
	})
}
