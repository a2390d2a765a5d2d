package kinesis

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
)

func (s service) getResourcePolicy() awsapi.Operation {
	return awsapi.Operation{
		Name:     "GetResourcePolicy",
		Doc:      "Returns the policy of a stream, consumer or queue, {} if it has none.",
		Input:    ofResource("GetResourcePolicyInput"),
		Errors:   policyErrors,
		Resource: s.aboutResource,
		Handle: shapes.On(s.resource, func(ctx context.Context, r *awsapi.Request, of labeled) (shape.Reply, error) {
			policy, err := of.Policy(ctx)
			if err != nil {
				return nil, err
			}
			if policy == "" {
				policy = "{}"
			}
			return func(o shape.Out) { o.Text("Policy", policy) }, nil
		}),
	}
}
