// Package registry decides which buckets exist and which account may use each.
//
// A bucket exists if it was created, which the replicated metadata records, or if it has a directory,
// which delivery or a user may have made. It belongs to the account that has claimed it, or else to the
// cluster's own account. As in delivery, owners are enforced only in strict mode. remote.go has the stricter
// rule for buckets in an object store.
package registry

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/bucketsvc/internal/backend"
	"github.com/runnel-io/runnel/service/bucketsvc/internal/s3store"
	"github.com/runnel-io/runnel/service/bucketsvc/store"
	"github.com/runnel-io/runnel/service/deliverysvc"
	"github.com/runnel-io/runnel/service/internal/bucketclaim"
	"github.com/runnel-io/runnel/stream"
)

// Errors in addition to those of package store and of the metadata. Their texts are fit for users.
var (
	ErrNotServed = errors.New("this endpoint does not serve buckets")
	ErrName      = errors.New("a bucket name has 3 to 63 lower-case letters, digits, hyphens and single dots, begins and ends with a letter or digit, and is not an IP address")
	ErrForeign   = errors.New("access denied: the bucket belongs to another account")
	ErrTaken     = errors.New("the requested bucket name is not available: another account uses it")
	ErrReserved  = errors.New("the requested bucket name is not available: it is reserved in the object store")
	ErrOwned     = errors.New("your previous request to create the named bucket succeeded and you already own it")
)

const changeTimeout = 30 * time.Second

var validName = regexp.MustCompile(`^[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$`)

// Registry is the buckets of a cluster. It is safe for concurrent use.
type Registry struct {
	Env      *service.Env
	Delivery *deliverysvc.Service
	Store    *store.Store   // nil unless the buckets are in a directory
	Remote   *s3store.Store // nil unless they are served from an object store
}

// Definition describes a bucket.
type Definition struct {
	Name string
	stream.Realm
	Created  time.Time // set by List; for a bucket that was never created, when its directory last changed
	Tags     map[string]string
	Settings bucketclaim.Settings
}

// Bucket is an open bucket.
type Bucket struct {
	backend.Bucket
	Definition
	// Exactly one of these is set. Each is the same bucket as Bucket.
	Directory *store.Bucket
	Remote    *s3store.Bucket

	wasCreated bool // when it was opened
}

// HasVersions reports whether objects of b can have versions other than "null".
func (b *Bucket) HasVersions() bool { return b.Remote != nil && b.Remote.IsReal() }

// Served returns an error that wraps ErrNotServed if this node has no buckets to serve, and one with
// stream.CodeUnavailable while the other nodes may not see the same buckets.
func (r *Registry) Served(ctx context.Context) error {
	switch place := r.Delivery.BucketPlace(); {
	case place.Exposes != "":
		return fmt.Errorf("%w: their directory contains the node's %s. Give --delivery-to a directory of its own", ErrNotServed, place.Exposes)
	case r.Remote != nil:
	case place.Remote != "":
		return fmt.Errorf("%w: they are in the object store that --delivery-to names (%s). Point your client at that store, for example with AWS_ENDPOINT_URL_S3, "+
			"or start the nodes with --serve-buckets if it is an S3 store", ErrNotServed, place.Remote)
	case r.Store == nil:
		return fmt.Errorf("%w: the node has no delivery directory", ErrNotServed)
	case r.Delivery.BucketsUnshared():
		return fmt.Errorf("%w: each node of this cluster has its own directory, and objects are not replicated. Start all nodes with --delivery-to set to a shared directory, or to an s3:// store together with --serve-buckets", ErrNotServed)
	}
	return r.Delivery.AwaitSharedBuckets(ctx)
}

func (r *Registry) define(name string, c bucketclaim.Claim) Definition {
	home := r.Env.Home
	realm := stream.Realm{Account: cmp.Or(c.Account, home.Account), Region: cmp.Or(c.Region, home.Region)}
	return Definition{Name: name, Realm: realm, Tags: c.Tags, Settings: c.Settings}
}

// created reports whether c defines the bucket of exactly that name. Claims ignore case.
func created(name string, c bucketclaim.Claim) bool {
	return c.Created() && name == strings.ToLower(name)
}

// claimFor returns the claim on a bucket, or an error if the account may not use it.
func (r *Registry) claimFor(ctx context.Context, account, name string) (bucketclaim.Claim, error) {
	c, err := bucketclaim.Get(ctx, r.Env.Broker, name)
	if err == nil && r.Env.Strict && r.define(name, c).Account != account {
		err = ErrForeign
	}
	return c, err
}

// Open opens a bucket for an account. The caller must close it.
func (r *Registry) Open(ctx context.Context, account, name string) (*Bucket, error) {
	if err := r.Served(ctx); err != nil {
		return nil, err
	}
	if r.Remote != nil {
		return r.openRemote(ctx, account, name)
	}
	// The directory is opened before its owner is read. If the name changes hands in between, the
	// directory is the removed one, which is empty and rejects writes.
	b, err := r.Store.Bucket(name)
	if errors.Is(err, store.ErrNoBucket) {
		b, err = r.restoreDirectory(ctx, name)
	}
	if err != nil {
		return nil, err
	}
	c, err := r.claimFor(ctx, account, name)
	if err != nil {
		b.Close()
		return nil, err
	}
	return &Bucket{Bucket: backend.Directory{Bucket: b}, Definition: r.define(name, c), Directory: b, wasCreated: c.Created()}, nil
}

// OpenUnchecked opens a bucket for the node's own work. It checks neither the owner nor that the bucket is served.
func (r *Registry) OpenUnchecked(name string) (backend.Bucket, error) {
	if r.Remote != nil {
		return r.Remote.Bucket(name), nil
	}
	if r.Store == nil {
		return nil, store.ErrNoBucket
	}
	b, err := r.Store.Bucket(name)
	return backend.Directory{Bucket: b}, err
}

// OpenArchive opens a bucket of any object store for the queries of an account.
func (r *Registry) OpenArchive(ctx context.Context, account, name string) (destination.Archive, error) {
	if strings.Trim(name, ".") == "" || strings.Contains(name, "/") { // in a URL's path, it would select another bucket
		return nil, store.ErrNoBucket
	}
	if err := r.Delivery.AwaitSharedBuckets(ctx); err != nil {
		return nil, err
	}
	if r.Remote != nil {
		c, err := r.servedClaim(ctx, account, name)
		if err != nil {
			return nil, err
		}
		return r.Remote.ForQueries(name, func(context.Context) error { return r.unchanged(name, c) }), nil
	}
	if _, err := r.claimFor(ctx, account, name); err != nil {
		return nil, err
	}
	return r.Delivery.Archive(name)
}

// restoreDirectory opens a bucket that was created but has no directory, as after a restore or a crash.
func (r *Registry) restoreDirectory(ctx context.Context, name string) (*store.Bucket, error) {
	exists := func() error {
		c, err := bucketclaim.Get(ctx, r.Env.Broker, name)
		if err == nil && !created(name, c) {
			err = store.ErrNoBucket
		}
		return err
	}
	if err := exists(); err != nil {
		return nil, err
	}
	if err := r.Store.CreateBucket(ctx, name, exists); err != nil {
		return nil, err
	}
	return r.Store.Bucket(name)
}

// List returns an account's buckets in name order. Outside strict mode, unclaimed buckets are everyone's.
func (r *Registry) List(ctx context.Context, account string) ([]Definition, error) {
	if err := r.Served(ctx); err != nil {
		return nil, err
	}
	claims, err := bucketclaim.All(ctx, r.Env.Broker)
	if err != nil {
		return nil, err
	}
	times := map[string]time.Time{}
	if r.Remote == nil {
		dirs, err := r.Store.Buckets()
		if err != nil {
			return nil, err
		}
		for _, dir := range dirs {
			times[dir.Name] = dir.Modified
		}
	}
	for name, c := range claims {
		if r.exists(name, c) {
			times[name] = time.UnixMilli(c.CreatedMs)
		}
	}
	var all []Definition
	for _, name := range slices.Sorted(maps.Keys(times)) {
		c, claimed := claims[strings.ToLower(name)]
		if d := r.define(name, c); d.Account == account || !claimed && !r.Env.Strict {
			d.Created = times[name]
			all = append(all, d)
		}
	}
	return all, nil
}

// Create creates a bucket. In a directory, it adopts one that the account has only delivered to so far.
func (r *Registry) Create(ctx context.Context, d Definition) error {
	if err := r.Served(ctx); err != nil {
		return err
	}
	if _, err := netip.ParseAddr(d.Name); err == nil || !validName.MatchString(d.Name) || strings.Contains(d.Name, "..") {
		return ErrName
	}
	if r.Remote != nil {
		return r.createRemote(ctx, d)
	}
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	return r.Store.CreateBucket(ctx, d.Name, retrying(ctx, func() error {
		c, err := r.newClaim(ctx, d)
		if err != nil {
			return err
		}
		return bucketclaim.Set(ctx, r.Env.Broker, d.Name, c)
	}))
}

// exists reports whether the claim c alone makes a bucket exist.
func (r *Registry) exists(name string, c bucketclaim.Claim) bool {
	return c.Created() && (r.Remote == nil || r.serves(name, c))
}

// newClaim returns the claim that creates d, or an error if d's account cannot create it.
func (r *Registry) newClaim(ctx context.Context, d Definition) (bucketclaim.Claim, error) {
	c, err := bucketclaim.Get(ctx, r.Env.Broker, d.Name)
	if err == nil {
		err = r.checkAvailable(ctx, d, c)
	}
	if err == nil {
		err = r.Env.Broker.CheckRegion(stream.Realm{Account: d.Account, Region: d.Region})
	}
	if err != nil {
		return c, err
	}
	c.TakeOver(d.Account)
	c.Region, c.CreatedMs = d.Region, r.Env.Now().UnixMilli()
	if len(d.Tags) > 0 {
		c.Tags = d.Tags
	}
	if c.Settings == nil {
		c.Settings = bucketclaim.Settings{}
	}
	maps.Copy(c.Settings, d.Settings)
	return c, nil
}

// checkAvailable returns an error unless d's account can create the bucket, whose claim is c. The rule
// is delivery's: a name is free if the bucket is empty and no other account delivers to it.
func (r *Registry) checkAvailable(ctx context.Context, d Definition, c bucketclaim.Claim) error {
	switch {
	case r.exists(d.Name, c) && c.Account == d.Account:
		return ErrOwned
	case c.Account == d.Account:
		return nil
	case c.Created():
		return ErrTaken
	case !r.Env.Strict:
	case slices.ContainsFunc(r.Delivery.BucketUsers(d.Name), func(user string) bool { return user != d.Account }):
		return ErrTaken
	case r.Remote == nil && r.define(d.Name, c).Account != d.Account:
		if used, err := r.Store.InUse(d.Name); used || err != nil {
			return cmp.Or(err, ErrTaken)
		}
	}
	return bucketclaim.CheckLimit(ctx, r.Env.Broker, d.Account)
}

// Delete deletes an empty bucket.
func (r *Registry) Delete(ctx context.Context, b *Bucket) error {
	if b.Remote != nil {
		return r.deleteRemote(ctx, b)
	}
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	return b.Directory.Remove(ctx, retrying(ctx, func() error {
		c, err := r.claimFor(ctx, b.Account, b.Name)
		if err != nil || (c.Created() || len(c.Settings) > 0) && b.Name != strings.ToLower(b.Name) { // the claim is another directory's
			return err
		}
		used, err := r.Store.InUse(b.Name)
		if err != nil {
			return err
		}
		if !used && !slices.Contains(r.Delivery.BucketUsers(b.Name), c.Account) {
			return bucketclaim.Delete(ctx, r.Env.Broker, b.Name, c)
		}
		// What the owner's delivery streams write next must remain the owner's.
		c.Account, c.CreatedMs, c.Region, c.Tags, c.Settings = b.Account, 0, "", nil, nil
		return bucketclaim.Set(ctx, r.Env.Broker, b.Name, c)
	}))
}

// UpdateTags changes the tags of a bucket. change may be called several times.
func (r *Registry) UpdateTags(ctx context.Context, b *Bucket, change func(tags map[string]string) error) error {
	return r.update(ctx, b, func(_ context.Context, c *bucketclaim.Claim) error {
		if c.Tags == nil {
			c.Tags = map[string]string{}
		}
		return change(c.Tags)
	})
}

// errUnchanged ends an update without a write.
var errUnchanged = errors.New("the claim is unchanged")

// update changes the claim on a bucket, and claims the bucket if nobody has.
func (r *Registry) update(ctx context.Context, b *Bucket, change func(context.Context, *bucketclaim.Claim) error) error {
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	return retrying(ctx, func() error {
		c, err := r.claimFor(ctx, b.Account, b.Name)
		if err == nil && b.wasCreated && !c.Created() { // or the next bucket of that name would inherit the change
			return store.ErrNoBucket
		}
		if err == nil && c.Account == "" {
			c.Account, err = b.Account, bucketclaim.CheckLimit(ctx, r.Env.Broker, b.Account)
		}
		if err != nil {
			return err
		}
		switch err := change(ctx, &c); {
		case errors.Is(err, errUnchanged):
			return nil
		case err != nil:
			return err
		}
		return bucketclaim.Set(ctx, r.Env.Broker, b.Name, c)
	})()
}

// retrying returns a function that repeats a read-modify-write of a claim while it loses to another.
func retrying(ctx context.Context, attempt func() error) func() error {
	return func() error {
		for ctx.Err() == nil {
			if err := attempt(); stream.CodeOf(err) != stream.CodeFenced {
				return err
			}
		}
		return ctx.Err()
	}
}
