package rolebind

import (
	"context"
	"slices"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/internal/aws/principal"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/internal/mirrored"
)

// missingRoleID is an ID that no role has. Work that is bound to it has no rights, whereas work with an
// unbound role would have the node's rights.
const missingRoleID = "missing"

// Standby describes the standby that a mirror keeps of a resource.
type Standby struct {
	Service   string   // which the roles must trust
	SourceARN string   // of the standby
	Named     []string // the ARNs of its roles in this cluster
	// BoundAtSource lists the named roles that exist at the source. They must exist in this cluster too.
	BoundAtSource []string
	WasBound      Bound // by the previous version of the standby
	// Effect tells the operator what the standby cannot do without a role.
	Effect string
}

// BindStandby passes each role as the creator of the mirror. A role that does not exist or may not be passed is
// returned in missing, and grants no rights until a later call binds it. bound is nil if it would be empty.
func BindStandby(ctx context.Context, env *service.Env, c *mirrored.Copy, s Standby) (bound Bound, missing []mirrored.Item, _ error) {
	bound = Bound{}
	for _, arn := range slices.Compact(slices.Sorted(slices.Values(s.Named))) {
		if role, ok := s.WasBound[arn]; ok && role.Role.ID != missingRoleID && env.Guard.Good(role.Caller(c.Realm)) == nil {
			bound[arn] = role
			continue
		}
		role, err := env.Roles.Bind(ctx, c.Owner.Caller(c.Realm), principal.Binding{RoleARN: arn, Service: s.Service, SourceARN: s.SourceARN})
		if role == nil && err == nil && env.Strict && slices.Contains(s.BoundAtSource, arn) {
			err = mirrored.Refuse("create the role in this cluster")
		}
		switch {
		case mirrored.Refused(err) || principal.IsKeyError(err):
			bound[arn] = principal.Principal{Role: auth.RoleSession{ID: missingRoleID, ARN: arn, Bound: true}}
			missing = append(missing, mirrored.Item{Kind: "role", Name: arn, Reason: s.Effect + ": " + err.Error()})
		case err != nil:
			return nil, nil, err
		case role != nil:
			bound[arn] = *role
		}
	}
	if len(bound) == 0 {
		bound = nil
	}
	return bound, missing, nil
}
