package kinesis

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/stream"
)

func (s service) deleteResourcePolicy() awsapi.Operation {
	return awsapi.Operation{
		Name:     "DeleteResourcePolicy",
		Doc:      "Deletes the resource policy of a stream, consumer or queue. Fails if there is none.",
		Input:    ofResource("DeleteResourcePolicyInput"),
		Errors:   policyErrors,
		Resource: s.aboutResource,
		Handle: shapes.On(s.resource, func(ctx context.Context, r *awsapi.Request, of labeled) (shape.Reply, error) {
			policy, err := of.Policy(ctx)
			if err != nil {
				return nil, err
			}
			if policy == "" {
				return nil, stream.Errorf(stream.CodeNotFound, "No resource policy found for resource ARN %s.", r.Text("ResourceARN"))
			}
			return nil, s.setPolicy(ctx, of, "")
		}),
	}
}
