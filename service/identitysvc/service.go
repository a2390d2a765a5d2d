// Package identitysvc serves GetCallerIdentity of STS, which tools such as Terraform call to check
// their credentials and find their account. The IAM service serves the STS actions that assume roles.
package identitysvc

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/stream"
)

// New returns the service.
func New() service.Service { return identity{} }

type identity struct{}

func (identity) Register(r *service.Registry) error {
	r.AWS(awsapi.Service{
		Protocol: awsapi.Query, SigningName: "sts", Version: "2011-06-15", Unsigned: true,
		Namespace: "https://sts.amazonaws.com/doc/2011-06-15/",
		Operations: []awsapi.Operation{{
			Name: "GetCallerIdentity", Input: &shape.Shape{Kind: shape.Structure}, Handle: getCallerIdentity,
			AnyCaller: true, // as on AWS: a denial would reveal the same ARN
		}},
	})
	return nil
}

func (identity) Run(context.Context) error { return nil }

// getCallerIdentity returns the principal that policies see.
func getCallerIdentity(_ context.Context, r *awsapi.Request) (shape.Reply, error) {
	account, id, arn := r.Caller.Account, r.Caller.AccessKeyID, r.Caller.ARN()
	if role := r.Caller.Role; role.ID != "" {
		id = role.ID + ":" + role.Name
	} else if id == "" { // an unsigned request, which only --auth off accepts
		id, arn = account, awsarn.New("iam", stream.Realm{Account: account}, "root")
	}
	return func(o shape.Out) {
		o.Text("UserId", id)
		o.Text("Account", account)
		o.Text("Arn", arn)
	}, nil
}
