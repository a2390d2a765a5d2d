package registry

import (
	"context"
	"errors"
	"strings"

	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/internal/aws/s3folder"
	"github.com/runnel-io/runnel/service/bucketsvc/internal/s3store"
	"github.com/runnel-io/runnel/service/bucketsvc/store"
	"github.com/runnel-io/runnel/service/internal/bucketclaim"
	"github.com/runnel-io/runnel/stream"
)

// In an object store, a bucket exists for clients only if its claim names that store. Only two steps write
// such a claim: createRemote, after the store has shown that the name was free, and an operator's assignment.

// servedVersion is metadata.VersionStrictAuth, which services may not import. An older node would drop
// Claim.Store when it rewrites a claim.
const servedVersion = 7

// serves reports whether c, the claim on name, is that of a served bucket. Before the bucket is used,
// s3store.Store.Confirm must also succeed.
func (r *Registry) serves(name string, c bucketclaim.Claim) bool {
	return created(name, c) && r.Remote.Names(c.Store) && !r.Remote.Reserved(name)
}

func (r *Registry) openRemote(ctx context.Context, account, name string) (*Bucket, error) {
	c, err := r.servedClaim(ctx, account, name)
	if err != nil {
		return nil, err
	}
	b := r.Remote.Bucket(name)
	b.StillOpen = func() error { return r.unchanged(name, c) }
	return &Bucket{Bucket: b, Definition: r.define(name, c), Remote: b, wasCreated: true}, nil
}

func (r *Registry) servedClaim(ctx context.Context, account, name string) (bucketclaim.Claim, error) {
	if r.Remote.Reserved(name) { // also bounds the name of the document
		return bucketclaim.Claim{}, store.ErrNoBucket
	}
	c, err := r.claimFor(ctx, account, name)
	if (err == nil || errors.Is(err, ErrForeign)) && !r.serves(name, c) {
		err = store.ErrNoBucket
	}
	if err != nil {
		return c, err
	}
	return c, r.Remote.Confirm(ctx, c.Store)
}

// unchanged returns store.ErrNoBucket if the bucket that had the claim c has been deleted or reassigned. It does
// not block: in strict mode, those calls return only when every node knows of them.
func (r *Registry) unchanged(name string, c bucketclaim.Claim) error {
	now, err := bucketclaim.Local(r.Env.Broker, name)
	if err == nil && (now.CreatedMs != c.CreatedMs || now.Account != c.Account) {
		return store.ErrNoBucket
	}
	return err
}

// createRemote creates the bucket before it writes the claim. A crash in between leaves an empty bucket that is
// not served. In the other order it would leave a claim that serves whatever gets the name later.
func (r *Registry) createRemote(ctx context.Context, d Definition) error {
	if r.Remote.Reserved(d.Name) {
		return ErrReserved
	}
	if err := r.Env.Broker.Cluster().RequireVersion(ctx, servedVersion, "a bucket in an object store"); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*changeTimeout) // the caller must not split the steps
	defer cancel()
	made, place := false, ""
	return retrying(ctx, func() error {
		c, err := r.newClaim(ctx, d)
		if err == nil && !made {
			place, err = r.Remote.Identify(ctx)
		}
		if err == nil && !made {
			err = r.Remote.Bucket(d.Name).Create(ctx)
		}
		if errors.Is(err, s3store.ErrExists) { // a concurrent call may have won, which the claim then shows
			if _, lost := r.newClaim(ctx, d); lost != nil {
				return lost
			}
		}
		if err != nil {
			return err
		}
		made, c.Store = true, place
		return bucketclaim.Set(ctx, r.Env.Broker, d.Name, c)
	})()
}

func (r *Registry) deleteRemote(ctx context.Context, b *Bucket) error {
	if err := b.Remote.Remove(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), changeTimeout)
	defer cancel()
	return retrying(ctx, func() error {
		c, err := r.claimFor(ctx, b.Account, b.Name)
		if err != nil {
			return err
		}
		return bucketclaim.Delete(ctx, r.Env.Broker, b.Name, c)
	})()
}

// Ensure implements bucketclaim.Served.
func (r *Registry) Ensure(ctx context.Context, realm stream.Realm, name string) error {
	c, err := bucketclaim.Get(ctx, r.Env.Broker, name)
	if err != nil || r.serves(name, c) {
		return err
	}
	switch err = r.Create(ctx, Definition{Name: name, Realm: realm}); {
	case errors.Is(err, ErrOwned):
		return nil
	case errors.Is(err, ErrName), errors.Is(err, ErrTaken), errors.Is(err, ErrReserved), errors.Is(err, s3store.ErrExists):
		return stream.Errorf(stream.CodeInvalidArgument, "Bucket %s does not exist and cannot be created: %v.", name, err)
	}
	return err
}

// Adopt implements bucketclaim.Served.
func (r *Registry) Adopt(ctx context.Context, name string, c *bucketclaim.Claim) (err error) {
	if r.Remote.Reserved(name) || name != strings.ToLower(name) {
		return stream.Errorf(stream.CodeInvalidArgument,
			"bucket %s cannot be served: it holds tiered records or the cluster's private objects, or its name is not a valid one in lower case", name)
	}
	if err := r.Env.Broker.Cluster().RequireVersion(ctx, servedVersion, "a bucket in an object store"); err != nil {
		return err
	}
	if c.Store, err = r.Remote.Identify(ctx); !c.Created() {
		c.CreatedMs = r.Env.Now().UnixMilli()
	}
	return err
}

// CheckKMSKey implements bucketclaim.Served.
func (r *Registry) CheckKMSKey(ctx context.Context, key string) error {
	encrypts, err := r.Remote.Encrypts(ctx, "aws:kms", key)
	if err == nil && !encrypts {
		return stream.Errorf(stream.CodeInvalidArgument,
			"The object store (%s) cannot encrypt with the KMS key %.300q. Name a key of the store's own KMS, or remove the EncryptionConfiguration.", r.Remote.Name(), key)
	}
	return err
}

// ForDelivery implements bucketclaim.Served.
func (r *Registry) ForDelivery(name, kmsKey string) destination.Store {
	return r.Remote.ForDelivery(name, kmsKey, func(ctx context.Context) error {
		c, err := bucketclaim.Local(r.Env.Broker, name)
		if err != nil || !r.serves(name, c) {
			c, err = bucketclaim.Get(ctx, r.Env.Broker, name) // the bucket may be new
		}
		if err != nil {
			return err
		} else if r.serves(name, c) {
			return r.Remote.Confirm(ctx, c.Store)
		}
		return &destination.Error{Refused: true, Err: stream.Errorf(stream.CodeNotFound,
			`bucket %s is not served: create it, or have an operator run "runnel delivery assign-bucket" if the object store has it`, name)}
	})
}

// Exposes is s3store.Store.Exposes for the buckets that are served.
func (r *Registry) Exposes(ctx context.Context, at s3folder.Folder, marker string) (bool, error) {
	c, err := bucketclaim.Get(ctx, r.Env.Broker, at.Bucket)
	if err != nil {
		return false, err
	}
	return r.Remote.Exposes(ctx, at, r.serves(at.Bucket, c), marker)
}
