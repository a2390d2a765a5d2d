package warehouse

import (
	"context"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/internal/aws/principal"
)

// PassRole returns a Caller.PassRole that follows the rules of every other service: the caller needs iam:PassRole, and
// the role must trust Redshift.
func (r *Runner) PassRole(caller *auth.Caller, warehouse string) func(context.Context, string) (Authorize, error) {
	return func(ctx context.Context, roleARN string) (Authorize, error) {
		bound, err := r.cfg.Roles.Bind(ctx, caller, principal.Binding{RoleARN: roleARN, Service: "redshift.amazonaws.com", SourceARN: r.ARN(caller.Account, warehouse)})
		if bound == nil || err != nil {
			return nil, err
		}
		role := bound.Caller(caller.Realm).AsOwner()
		return func(action, arn string) error { return r.cfg.Guard.Authorize(&role, action, arn) }, nil
	}
}
