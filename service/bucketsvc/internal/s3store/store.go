// Package s3store keeps the buckets of the S3 API in an existing S3 object store. Each is a real bucket
// there, or a folder of one real bucket. docs/internals/formats/buckets.md describes what the package adds to the store.
//
// Every request is made with the node's credentials, which may also reach tiered records and backups. So no
// client's request is forwarded. Each is built anew from checked values, and three rules keep it in its bucket:
//
//   - The caller opens only buckets that the cluster's metadata records as served in this store.
//   - Every key and listing prefix is checked on its way out (keys.go). Copies go through the node, so that
//     the store never interprets a copy source.
//   - Upload IDs are the package's own, and version IDs have a restricted alphabet.
//
// Stores differ, and some ignore a header that they do not know. A feature whose absence would be silent is
// used only after a probe has shown that the store honors it (probe.go).
package s3store

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"sync/atomic"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"golang.org/x/sync/singleflight"

	"github.com/runnel-io/runnel/auth/recent"
	"github.com/runnel-io/runnel/internal/aws/s3folder"
	"github.com/runnel-io/runnel/service/bucketsvc/store"
)

// ErrExists means that the store has a bucket or folder of the requested name. Its text is fit for users.
var ErrExists = errors.New(`the name is taken in the object store; choose another, or ask an operator to run "runnel delivery assign-bucket"`)

// bucketName matches what delivery accepts, which is more than CreateBucket does.
var bucketName = regexp.MustCompile(`^[\w-][\w.-]{0,254}$`)

// Config says which store to use.
type Config struct {
	URL     string         // s3://[BUCKET/PREFIX]?region=NAME&endpoint=URL
	Name    string         // for errors that users see
	TierTo  string         // the location of tiered records, or ""
	Roots   *x509.CertPool // nil means the system's
	Cluster func() string  // returns the cluster's ID in hex
	Logger  *slog.Logger
	// PeerIsWritingClash, if set, reports whether IsWritingClash is true on another node.
	PeerIsWritingClash func(context.Context, Write) bool
}

// Store is an object store. It is safe for concurrent use.
type Store struct {
	cfg        Config
	root, tier s3folder.Folder
	// The S3 API has connections of its own, so that its clients cannot hold up delivery and queries.
	client, background *s3.Client

	writes        writes
	privateExists atomic.Bool
	seaweedFS     atomic.Bool  // whether SeaweedFS has ever responded
	oldSeenAt     atomic.Int64 // when an old release of SeaweedFS last responded, in Unix seconds
	probes        recent.Map[string, verdict]
	confirmed     recent.Map[string, bool]
	probing       singleflight.Group
}

// Open returns a store. It sends no request.
func Open(ctx context.Context, cfg Config) (*Store, error) {
	u, err := url.Parse(cfg.URL)
	if err != nil {
		return nil, errors.New("the URL of the object store is invalid") // err would repeat it
	}
	s := &Store{cfg: cfg, probes: recent.Map[string, verdict]{Size: 256}, confirmed: recent.Map[string, bool]{Size: 256}}
	s.root, _ = s3folder.Parse(cfg.URL)
	s.tier, _ = s3folder.Parse(cfg.TierTo)
	if err := checkPath(s.root.Prefix); err != nil {
		return nil, fmt.Errorf("the prefix of %s: %w", s.root, err)
	}
	if s.client, err = s.newClient(ctx, u.Query(), maxConnections); err != nil {
		return nil, err
	}
	// Clients retry by themselves, and a repeated conditional write could fail because of its first attempt.
	s.client = s3.New(s.client.Options(), func(o *s3.Options) { o.Retryer = aws.NopRetryer{} })
	s.background, err = s.newClient(ctx, u.Query(), 0)
	return s, err
}

// Name describes the store for users.
func (s *Store) Name() string { return s.cfg.Name }

// RealBuckets reports whether each bucket is a bucket of the store, and not a folder.
func (s *Store) RealBuckets() bool { return s.root.Bucket == "" }

// Reserved reports whether a name can never be served: it is invalid, or holds the cluster's own data.
func (s *Store) Reserved(name string) bool {
	name = strings.ToLower(name)
	return !bucketName.MatchString(name) || checkPath(name+"/") != nil || strings.HasPrefix(name, privateBucketPrefix) || s.folder(name).Overlaps(s.tier)
}

func (s *Store) folder(name string) s3folder.Folder {
	if s.RealBuckets() {
		return s3folder.Folder{Bucket: name}
	}
	return s3folder.Folder{Bucket: s.root.Bucket, Prefix: s.root.Prefix + name + "/"}
}

// Bucket is a backend.Bucket.
type Bucket struct {
	store     *Store
	client    *s3.Client
	name      string
	at        s3folder.Folder
	strict    bool // a listing fails at a key that cannot be served, instead of leaving it out
	isPrivate bool // it holds the cluster's own objects, whose keys never clash

	// StillOpen, if set, is called before the end of an upload is sent, and fails if the bucket has been
	// deleted meanwhile. The name may belong to another account by then.
	StillOpen func() error
}

// Bucket returns a bucket. The caller must know that it is served.
func (s *Store) Bucket(name string) *Bucket {
	return &Bucket{store: s, client: s.client, name: name, at: s.folder(name)}
}

// Close implements backend.Bucket.
func (*Bucket) Close() error { return nil }

// IsReal reports whether b is a bucket of the store. Only such a bucket has versions and settings there.
func (b *Bucket) IsReal() bool { return b.store.RealBuckets() }

// Create makes a bucket ready for use. It returns ErrExists if the store already has it.
func (b *Bucket) Create(ctx context.Context) error {
	var exists bool
	var err error
	if b.IsReal() { // S3 in us-east-1 lets the owner create an existing bucket again
		exists, err = b.exists(ctx)
	} else {
		exists, err = b.hasObjects(ctx, "")
	}
	switch {
	case exists:
		return ErrExists
	case errors.Is(err, store.ErrNoBucket):
		return b.store.unavailable(err, "its bucket "+b.at.Bucket+" does not exist")
	case err != nil || !b.IsReal():
		return err
	}
	in := &s3.CreateBucketInput{Bucket: &b.at.Bucket}
	if o := b.client.Options(); o.BaseEndpoint == nil && o.Region != "us-east-1" {
		in.CreateBucketConfiguration = &types.CreateBucketConfiguration{LocationConstraint: types.BucketLocationConstraint(o.Region)}
	}
	_, err = b.client.CreateBucket(ctx, in)
	return b.translate(err)
}

func (b *Bucket) exists(ctx context.Context) (bool, error) {
	_, err := b.client.HeadBucket(ctx, &s3.HeadBucketInput{Bucket: &b.at.Bucket})
	switch status := statusOf(err); {
	case status == http.StatusNotFound:
		return false, nil
	case !b.store.Reserved(b.name) && (status == http.StatusForbidden || status == http.StatusMovedPermanently):
		return true, nil // Amazon's names are global, and this one is another customer's
	}
	return err == nil, b.translate(err)
}

// Remove removes an empty bucket and its unfinished uploads. It checks that the bucket is empty, because
// SeaweedFS by default deletes a bucket with all its objects.
func (b *Bucket) Remove(ctx context.Context) error {
	used, err := b.hasObjects(ctx, "")
	if err == nil && !used && b.IsReal() {
		used, err = b.hasVersions(ctx)
	}
	switch {
	case errors.Is(err, store.ErrNoBucket): // an earlier call has removed it, but not its claim
		return nil
	case err != nil:
		return err
	case used:
		return store.ErrNotEmpty
	}
	uploads, err := b.Uploads(ctx)
	for _, u := range uploads {
		err = errors.Join(err, b.Abort(ctx, u))
	}
	if err != nil || !b.IsReal() {
		return err
	}
	_, err = b.client.DeleteBucket(ctx, &s3.DeleteBucketInput{Bucket: &b.at.Bucket})
	return b.translate(err)
}

// Exposes reports whether clients could reach the folder at. served says whether a served bucket has the name
// at.Bucket. The folder may be meant for this store, or for the node's own S3 API. If marker is set, it names
// an object that has just been written to the folder, which tells this store from another with the same names.
func (s *Store) Exposes(ctx context.Context, at s3folder.Folder, served bool, marker string) (bool, error) {
	var places []s3folder.Folder
	if s.root.Overlaps(at) {
		places = append(places, at)
	}
	if served {
		through := s.folder(at.Bucket)
		places = append(places, s3folder.Folder{Bucket: through.Bucket, Prefix: through.Prefix + at.Prefix})
	}
	for _, place := range places {
		if marker == "" {
			return true, nil
		}
		b := &Bucket{store: s, client: s.client, at: place}
		if _, err := b.head(ctx, marker, ""); !errors.Is(err, store.ErrNoKey) {
			return err == nil, err
		}
	}
	return false, nil
}
