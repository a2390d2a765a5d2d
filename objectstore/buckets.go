// Package objectstore opens the buckets that an operator names with a directory or a URL: local
// directories, Amazon S3 and compatible stores, Google Cloud Storage and Azure Blob Storage.
//
// Credentials are never part of a URL; they are found where each cloud's own tools find them. A
// URL that cannot be used gives an error with stream.CodeInvalidArgument. Errors do not repeat the
// URL, in case it has a secret after all.
package objectstore

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net/url"
	"path"
	"path/filepath"
	"strings"

	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/destination/directory"
	"github.com/runnel-io/runnel/stream"
)

// Config says where the buckets are.
type Config struct {
	// Location is a directory, or a URL with the scheme file, s3, gs or azblob. If a cloud's URL
	// has a BUCKET/PREFIX, all buckets are folders below that.
	Location string
	Setting  string         // where Location came from, such as a flag; errors name it
	Roots    *x509.CertPool // verify a cloud's certificate; nil means the system's
}

// Store is a bucket that can be written and read.
type Store interface {
	destination.Store
	// Get returns an object of at most limit bytes.
	Get(ctx context.Context, name string, limit int64) ([]byte, error)
}

// Buckets is all buckets at one location. It is safe for concurrent use.
type Buckets struct {
	setting string

	dir   string // absolute; "" for a cloud
	files Store

	cloud *url.URL
	open  openBucket
}

// Open returns the buckets at cfg.Location. It creates a directory that does not exist.
func Open(ctx context.Context, cfg Config) (*Buckets, error) {
	b, dir := &Buckets{setting: cfg.Setting}, cfg.Location
	var err error
	switch scheme, rest, isURL := strings.Cut(cfg.Location, "://"); {
	case isURL && scheme == "file":
		dir = rest
	case isURL:
		if b.cloud, b.open, err = openCloud(ctx, cfg); err != nil {
			return nil, err
		}
		return b, nil
	}
	if b.dir, err = filepath.Abs(dir); err != nil {
		return nil, err
	}
	if b.files, err = directory.OpenBuckets(b.dir); err != nil {
		return nil, fmt.Errorf("open the delivery directory: %w", err)
	}
	return b, nil
}

// Dir returns the absolute path of the directory that holds the buckets, or "" for a cloud.
func (b *Buckets) Dir() string { return b.dir }

// Remote describes the cloud location for users, or returns "" for a directory. It leaves out every
// part of the URL that could hold a secret.
func (b *Buckets) Remote() string {
	if b.cloud == nil {
		return ""
	}
	text, query := b.cloud.Scheme+"://"+b.cloud.Host+b.cloud.Path, b.cloud.Query()
	for _, name := range []string{"account", "region"} {
		if query.Has(name) {
			text += ", " + name + " " + query.Get(name)
		}
	}
	if endpoint, err := url.Parse(query.Get("endpoint")); err == nil && endpoint.Host != "" {
		text += ", endpoint " + endpoint.Scheme + "://" + endpoint.Host
	}
	return text
}

// Bucket opens a bucket whose objects are encrypted with kmsKey, unless that is "".
func (b *Buckets) Bucket(name, kmsKey string) (destination.Store, error) {
	switch {
	case b.cloud == nil && kmsKey != "":
		return nil, errors.New("a KMS key cannot be used when buckets are local directories")
	case b.cloud == nil:
		return destination.Under(b.files, name), nil
	case b.cloud.Host == "":
		return b.open(name, kmsKey)
	}
	all, err := b.open(b.cloud.Host, kmsKey)
	if err != nil {
		return nil, err
	}
	return destination.Under(all, strings.TrimPrefix(path.Join(b.cloud.Path, name), "/")), nil
}

// Locate returns the store and the name of the object at a URL, as table catalogs write it. It
// rejects a URL outside the directory or the cloud that b is in.
func (b *Buckets) Locate(url string) (store Store, name string, err error) {
	if b.cloud == nil {
		name, ok := strings.CutPrefix(strings.TrimPrefix(strings.TrimPrefix(url, "file:"), "//"), b.dir+"/")
		if !ok {
			return nil, "", fmt.Errorf("%s is outside %s, the directory that the nodes write to (%s)", url, b.dir, b.setting)
		}
		return b.files, name, nil
	}
	bucket, name, ok := splitObjectURL(b.cloud, url)
	if !ok {
		return nil, "", fmt.Errorf("%s is outside the %s:// store that the nodes write to (%s)", url, b.cloud.Scheme, b.setting)
	}
	store, err = b.open(bucket, "")
	return store, name, err
}

func invalid(format string, args ...any) error {
	return stream.Errorf(stream.CodeInvalidArgument, format, args...)
}
