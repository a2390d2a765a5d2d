package kinesis

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
)

func (s service) updateMaxRecordSize() awsapi.Operation {
	return awsapi.Operation{
		Name: "UpdateMaxRecordSize",
		Doc:  "Changes the maximum record size of a stream. The stream is UPDATING during the change.",
		Input: shapes.Structure("UpdateMaxRecordSizeInput",
			shapes.Optional("StreamARN", streamARN, "the stream; required"),
			shapes.Optional("StreamId", streamID, "reserved, ignored"),
			shapes.Required("MaxRecordSizeInKiB", maxRecordKiB, "maximum size of a record's data plus its partition key"),
		),
		Errors:   settingErrors,
		Resource: s.aboutStreamARN,
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			if !r.Has("StreamARN") {
				return nil, awsapi.InvalidArgument("StreamARN must be provided.")
			}
			name, err := s.streamByARN(r)
			if err != nil {
				return nil, err
			}
			return nil, s.broker.SetMaxRecordSize(ctx, name, int(r.Int("MaxRecordSizeInKiB", 0)))
		},
	}
}
