package principal

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/stream"
)

// Roles lets the resources of services act as IAM roles.
type Roles interface {
	// Bind checks that the caller may pass a role and that the role trusts the service. It returns nil
	// if the role does not exist or, with --require-roles, an error.
	Bind(ctx context.Context, caller *auth.Caller, b Binding) (*Principal, error)
	// Credentials issues a session of a role that Bind has returned.
	Credentials(ctx context.Context, p Principal, of stream.Realm, lifetime time.Duration) (Credentials, error)
}

// Binding asks for a resource to act as a role.
type Binding struct {
	RoleARN   string
	Service   string // such as "lambda.amazonaws.com"
	SourceARN string // of the resource
}

// Credentials are the temporary keys of a session.
type Credentials struct {
	AccessKeyID, Secret, SessionToken string
	Expires                           time.Time
}
