package firehose

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
)

func (s service) delete() awsapi.Operation {
	return awsapi.Operation{
		Name:     "DeleteDeliveryStream",
		Doc:      "Deletes a delivery stream. Records that were put into it and have not been delivered are lost.",
		Input:    named("DeleteDeliveryStreamInput", shapes.Optional("AllowForceDelete", boolean, "ignored: nothing can block a deletion")),
		Errors:   []string{awsapi.CodeResourceInUse, awsapi.CodeResourceNotFound, awsapi.CodeValidation},
		Resource: s.resource,
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			return shapes.Empty(s.broker.DeleteDelivery(ctx, s.name(r)))
		},
	}
}
