package auth

import (
	"net/netip"
	"path"

	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/auth/policy"
	"github.com/runnel-io/runnel/stream"
)

// Caller is who sent a request: an access key, a session of a role, or a service.
type Caller struct {
	stream.Realm // the caller's account, and the region of the request

	// AccessKeyID is never the key that began a role's session. Code that ignores Role therefore finds
	// no key, instead of acting with that key's rights.
	AccessKeyID string
	User        string
	Source      netip.Addr
	Secure      bool // came through TLS

	Role RoleSession // zero unless the caller acts as a role

	service      string // set by ServiceCaller
	context      *policy.Context
	defaultOwner string // of resources whose ARN names no account; "" is the cluster's account
	via          string // viaConsole or the name of a service, if the call came through a Session
}

// ServiceCaller returns a service principal, such as logs.amazonaws.com, that acts for the resource
// sourceARN in a realm. It may do only what the policy of a resource allows it.
func ServiceCaller(realm stream.Realm, service, sourceARN string) *Caller {
	c := &Caller{Realm: realm, Secure: true, service: service}
	c.context = c.context.With("aws:SourceArn", sourceARN).With("aws:SourceAccount", realm.Account)
	return c
}

// WithCondition returns a copy of c whose requests have a value for a condition key, such as kms:ViaService.
func (c *Caller) WithCondition(key, value string) *Caller {
	with := *c
	with.context = c.context.With(key, value)
	return &with
}

// AsOwner returns c such that Authorize takes a resource whose ARN names no account, such as a bucket,
// to be of the caller's own account. A service that uses it must check the real owner itself.
func (c *Caller) AsOwner() Caller {
	owner := *c
	owner.defaultOwner = c.Account
	return owner
}

// ARN returns the ARN of the caller's user or role session, or the name of its service.
func (c *Caller) ARN() string {
	switch {
	case c.service != "":
		return c.service
	case c.Role.ID != "":
		return awsarn.New("sts", stream.Realm{Account: c.Account}, "assumed-role/"+path.Base(c.Role.ARN)+"/"+c.Role.Name)
	}
	return awsarn.New("iam", stream.Realm{Account: c.Account}, "user/"+c.User)
}

// Origin returns the key or web identity with which the caller first authenticated.
func (c *Caller) Origin() Origin {
	if c.isKey() {
		return Origin{Key: c.AccessKeyID}
	}
	return c.Role.Origin
}

func (c *Caller) isKey() bool { return c.Role.ID == "" && c.service == "" }
