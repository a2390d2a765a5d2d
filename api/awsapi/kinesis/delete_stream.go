package kinesis

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
)

func (s service) deleteStream() awsapi.Operation {
	return awsapi.Operation{
		Name: "DeleteStream",
		Doc:  "Deletes a stream and all its records. It is gone when the call returns, or DELETING for the lifecycle delay if one is set. A stream that is protected, or has a channel or a queue, cannot be deleted. \"runnel stream undelete\" can undo the call within the cluster's undo period.",
		Input: addressed("DeleteStreamInput",
			shapes.Optional("EnforceConsumerDeletion", boolean, "also delete the stream's registered consumers"),
		),
		Errors:   []string{awsapi.CodeResourceNotFound, awsapi.CodeLimitExceeded, awsapi.CodeResourceInUse, awsapi.CodeInvalidArgument},
		Resource: s.aboutStream,
		Handle: shapes.On(s.stream, func(ctx context.Context, r *awsapi.Request, name string) (shape.Reply, error) {
			return nil, s.broker.DeleteStream(ctx, name, r.Bool("EnforceConsumerDeletion"))
		}),
	}
}
