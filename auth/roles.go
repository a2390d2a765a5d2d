package auth

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/auth/policy"
	"github.com/runnel-io/runnel/stream"
)

// uploadAction is the right to run code on the nodes' machines. Only operators grant it.
const uploadAction = "runnel:UploadFunctionCode"

// Role is what a guard needs to know of an IAM role.
type Role struct {
	Account  string
	Policies []*policy.Policy
	Trust    *policy.Policy // if nil, the role cannot be assumed
}

// Provider is what a guard needs to know of an OpenID Connect provider.
type Provider struct {
	Uploaders []string // the subjects that may upload function code
}

// Roles finds roles and providers by their unique IDs, without blocking. A method returns nil if there is
// none, and an error if the node's knowledge is too old to say.
type Roles interface {
	Role(id string) (*Role, error)
	Provider(id string) (*Provider, error)
	// Keyring returns the keys that seal sessions.
	Keyring() stream.Keyring
}

// UseRoles makes the guard accept sessions of roles. It must be called before the guard's first use.
func (g *Guard) UseRoles(roles Roles) { g.roles = roles }

// RoleSession describes a caller that acts as a role. Its JSON encoding is a stored format: see docs/internals/formats/roles.md.
type RoleSession struct {
	ID         string `json:"id"`            // of the role; a later role of the same name has another
	ARN        string `json:"arn"`           // of the role
	Name       string `json:"name"`          // of the session
	ExpiresSec int64  `json:"exp,omitempty"` // Unix time; 0 for background work, which does not expire
	Origin     Origin `json:"origin,omitzero"`
	// Bound means that the role was passed to a resource. Other sessions end when their origin is revoked.
	Bound bool `json:"bound,omitempty"`
	// IssuedMs is the Unix time at which the credentials were issued, or 0 for a binding, which has none.
	IssuedMs int64 `json:"iat,omitempty"`
}

// issuedMs returns the value of aws:TokenIssueTime. A binding always counts as a new session, because
// AWS's services assume their role again after a revocation. Any other session without a time counts as old.
func (s *RoleSession) issuedMs(now time.Time) int64 {
	if s.Bound && s.IssuedMs == 0 && s.ExpiresSec == 0 {
		return now.UnixMilli()
	}
	return s.IssuedMs
}

// Origin is the access key or the web identity that began a chain of sessions. It is zero if a service did.
type Origin struct {
	Key      string `json:"key,omitempty"`
	Provider string `json:"provider,omitempty"` // its unique ID
	Subject  string `json:"subject,omitempty"`
}

// account returns the account in the role's ARN, or "".
func (s *RoleSession) account() string {
	if fields := strings.SplitN(s.ARN, ":", 6); len(fields) == 6 && isAccount(fields[4]) {
		return fields[4]
	}
	return ""
}

// role returns the role of a session that is still valid, and whose caller claims the right account.
func (g *Guard) role(s *RoleSession, account string, now time.Time) (*Role, error) {
	switch {
	case g.roles == nil:
		return nil, errUnrecognized
	case s.ExpiresSec != 0 && now.Unix() >= s.ExpiresSec:
		return nil, errExpired
	}
	role, err := g.roles.Role(s.ID)
	switch {
	case err != nil:
		return nil, err
	case role == nil:
		return nil, &Error{Code: CodeUnrecognized, Message: "The role " + s.ARN + " has been deleted."}
	case role.Account != account:
		return nil, errUnrecognized
	case s.Bound:
	case s.Origin.Key != "":
		_, err = g.key(s.Origin.Key, now)
	case s.Origin.Provider != "":
		_, err = g.provider(s.Origin.Provider)
	}
	return role, err
}

func (g *Guard) provider(id string) (*Provider, error) {
	p, err := g.roles.Provider(id)
	if p == nil && err == nil {
		err = &Error{Code: CodeUnrecognized, Message: "The identity provider that began this session has been deleted."}
	}
	return p, err
}

// authorizeUpload decides uploadAction for a role by the rights of its origin. The role's own policies
// cannot allow it, because callers who are not operators write them.
func (g *Guard) authorizeUpload(c *Caller, r *policy.Request) error {
	origin := c.Origin()
	if origin.Provider != "" {
		p, err := g.provider(origin.Provider)
		if err == nil && !slices.Contains(p.Uploaders, origin.Subject) {
			err = denied(r, fmt.Errorf("because no runnel:uploader tag of the identity provider names the subject %q", origin.Subject))
		}
		return err
	}
	if origin.Key == "" {
		return denied(r, errors.New("because an execution role cannot upload code"))
	}
	key, err := g.key(origin.Key, r.Now)
	if err != nil {
		return err
	}
	user := Caller{Realm: c.Realm, AccessKeyID: origin.Key, User: cmp.Or(key.User, origin.Key), Source: c.Source, Secure: c.Secure}
	user.Account = cmp.Or(key.Account, g.cfg.Home.Account)
	if g.Authorize(&user, r.Action, r.Resource) != nil {
		return denied(r, fmt.Errorf("because %s, whose access key began the session or stack operation, may not perform it", user.ARN()))
	}
	return nil
}

// AuthorizeAssumeRole returns an error unless c may assume a role with the given trust policy. A nil
// policy stands for a role that does not exist, so that the error does not reveal which roles do.
func (g *Guard) AuthorizeAssumeRole(c *Caller, roleARN string, trust *policy.Policy) error {
	if g.cfg.Mode != Strict {
		return nil
	}
	request := g.request(c, "sts:AssumeRole", roleARN)
	identity, err := g.identityOf(c, &request, nil)
	if err != nil {
		return err
	}
	verdict := policy.DecideTrust(identity, trust, &request)
	if verdict == policy.NotAllowedByOthers {
		return denied(&request, errors.New("because no role trust policy allows the sts:AssumeRole action"))
	}
	return explain(verdict, &request)
}
