package client

import (
	"context"
	"time"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

// AccessKey describes an access key, without its secret.
type AccessKey struct {
	ID       string
	Account  string
	User     string // user name; "" means the key ID
	Disabled bool
	Policies []string // IAM-style policy documents, in JSON
	Created  time.Time
	Expires  time.Time // zero if the key never expires
	Session  bool      // the key requires a session token
}

// NewKey is a newly created access key with its secrets. They cannot be retrieved later.
type NewKey struct {
	AccessKey
	Secret       string
	SessionToken string // "" if the key needs no session token
}

// KeySpec describes an access key to create. A key without policies has no permissions.
type KeySpec struct {
	Account      string // "" means the cluster's account
	User         string
	Policies     []string
	ExpiresAfter time.Duration // 0 means never
	Session      bool          // also issue a session token, as temporary credentials have
}

func (c *Client) keys(kind callKind) runnelv1.KeyServiceClient {
	return runnelv1.NewKeyServiceClient(unaryConn{c, kind})
}

// CreateKey creates an access key. Like all key, node and backup management calls, it requires
// operator access; see docs/operations/security.md.
func (c *Client) CreateKey(ctx context.Context, spec KeySpec) (NewKey, error) {
	resp, err := c.keys(mutating).CreateKey(ctx, &runnelv1.CreateKeyRequest{
		Account: spec.Account, User: spec.User, Policies: spec.Policies, ExpiresAfterMs: spec.ExpiresAfter.Milliseconds(), Session: spec.Session,
	})
	return newKey(resp.GetKey()), err
}

// Keys returns all access keys, sorted by ID.
func (c *Client) Keys(ctx context.Context) ([]AccessKey, error) {
	resp, err := c.keys(idempotent).ListKeys(ctx, &runnelv1.ListKeysRequest{})
	return convertAll(resp.GetKeys(), accessKey), err
}

// SetKeyDisabled disables or re-enables an access key. The change reaches every node within a
// second.
func (c *Client) SetKeyDisabled(ctx context.Context, id string, disabled bool) error {
	_, err := c.keys(mutating).SetKeyDisabled(ctx, &runnelv1.SetKeyDisabledRequest{Id: id, Disabled: disabled})
	return err
}

// RotateKey creates a new key with the same user and policies. The old key expires after overlap.
func (c *Client) RotateKey(ctx context.Context, id string, overlap time.Duration) (NewKey, error) {
	resp, err := c.keys(mutating).RotateKey(ctx, &runnelv1.RotateKeyRequest{Id: id, OverlapMs: overlap.Milliseconds()})
	return newKey(resp.GetKey()), err
}

// DeleteKey permanently deletes an access key.
func (c *Client) DeleteKey(ctx context.Context, id string) error {
	_, err := c.keys(mutating).DeleteKey(ctx, &runnelv1.DeleteKeyRequest{Id: id})
	return err
}

func newKey(k *runnelv1.NewKey) NewKey {
	return NewKey{accessKey(k.GetKey()), k.GetSecret(), k.GetSessionToken()}
}

func accessKey(k *runnelv1.AccessKey) AccessKey {
	return AccessKey{
		ID: k.GetId(), Account: k.GetAccount(), User: k.GetUser(), Disabled: k.GetDisabled(), Policies: k.GetPolicies(),
		Created: time.UnixMilli(k.GetCreatedMs()), Expires: timeOf(k.GetExpiresMs()), Session: k.GetSession(),
	}
}
