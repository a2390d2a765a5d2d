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

func (c *Client) keys() runnelv1.KeyServiceClient {
	return runnelv1.NewKeyServiceClient(c.routing.next().conn)
}

// CreateKey creates an access key. Like all key, node and backup management calls, it requires
// operator access; see docs/security.md.
func (c *Client) CreateKey(ctx context.Context, spec KeySpec) (NewKey, error) {
	var k NewKey
	err := c.change(ctx, func(ctx context.Context) error {
		resp, err := c.keys().CreateKey(ctx, &runnelv1.CreateKeyRequest{
			Account: spec.Account, User: spec.User, Policies: spec.Policies, ExpiresAfterMs: spec.ExpiresAfter.Milliseconds(), Session: spec.Session,
		})
		k = newKey(resp.GetKey())
		return err
	})
	return k, err
}

// Keys returns all access keys, sorted by ID.
func (c *Client) Keys(ctx context.Context) ([]AccessKey, error) {
	var keys []AccessKey
	err := c.look(ctx, func(ctx context.Context) error {
		resp, err := c.keys().ListKeys(ctx, &runnelv1.ListKeysRequest{})
		keys = nil
		for _, k := range resp.GetKeys() {
			keys = append(keys, accessKey(k))
		}
		return err
	})
	return keys, err
}

// SetKeyDisabled disables or re-enables an access key. The change reaches every node within a
// second.
func (c *Client) SetKeyDisabled(ctx context.Context, id string, disabled bool) error {
	return c.change(ctx, func(ctx context.Context) error {
		_, err := c.keys().SetKeyDisabled(ctx, &runnelv1.SetKeyDisabledRequest{Id: id, Disabled: disabled})
		return err
	})
}

// RotateKey creates a new key with the same user and policies. The old key expires after overlap.
func (c *Client) RotateKey(ctx context.Context, id string, overlap time.Duration) (NewKey, error) {
	var k NewKey
	err := c.change(ctx, func(ctx context.Context) error {
		resp, err := c.keys().RotateKey(ctx, &runnelv1.RotateKeyRequest{Id: id, OverlapMs: overlap.Milliseconds()})
		k = newKey(resp.GetKey())
		return err
	})
	return k, err
}

// DeleteKey permanently deletes an access key.
func (c *Client) DeleteKey(ctx context.Context, id string) error {
	return c.change(ctx, func(ctx context.Context) error {
		_, err := c.keys().DeleteKey(ctx, &runnelv1.DeleteKeyRequest{Id: id})
		return err
	})
}

func newKey(k *runnelv1.NewKey) NewKey {
	return NewKey{accessKey(k.GetKey()), k.GetSecret(), k.GetSessionToken()}
}

func accessKey(k *runnelv1.AccessKey) AccessKey {
	a := AccessKey{
		ID: k.GetId(), Account: k.GetAccount(), User: k.GetUser(), Disabled: k.GetDisabled(), Policies: k.GetPolicies(),
		Created: time.UnixMilli(k.GetCreatedMs()), Session: k.GetSession(),
	}
	if ms := k.GetExpiresMs(); ms != 0 {
		a.Expires = time.UnixMilli(ms)
	}
	return a
}
