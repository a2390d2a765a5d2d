// Package location opens the place of backups that a user names with a directory or a URL.
package location

import (
	"context"
	"net/url"
	"path/filepath"
	"strings"

	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/backup/s3"
	"github.com/runnel-io/runnel/objectstore"
	"github.com/runnel-io/runnel/stream"
)

// Open returns the place at a directory, file:///DIR or s3://BUCKET/PREFIX. The credentials and the
// region for S3 are found as the AWS CLI finds them. A location that cannot be used gives an error with
// stream.CodeInvalidArgument.
func Open(ctx context.Context, text string) (backup.Place, error) {
	scheme, rest, isURL := strings.Cut(text, "://")
	if !isURL {
		return openDir(text)
	}
	switch scheme {
	case "file":
		return openDir(rest)
	case "s3":
		return openBucket(ctx, text)
	}
	return nil, stream.Errorf(stream.CodeInvalidArgument, "unsupported backup location %s://; use a directory or s3://BUCKET/PREFIX", scheme)
}

func openDir(path string) (backup.Place, error) {
	if path == "" {
		return nil, stream.Errorf(stream.CodeInvalidArgument, "specify a directory or s3://BUCKET/PREFIX")
	}
	abs, err := filepath.Abs(path)
	return backup.Dir(abs), err
}

func openBucket(ctx context.Context, text string) (backup.Place, error) {
	u, err := url.Parse(text)
	if err != nil || u.Host == "" || u.User != nil {
		return nil, stream.Errorf(stream.CodeInvalidArgument, "invalid S3 URL: use s3://BUCKET/PREFIX without credentials, which are looked up as in the AWS CLI")
	}
	client, err := objectstore.S3Client(ctx, "s3://", u.Query())
	if err != nil {
		return nil, err
	}
	return s3.New(client, u.Host, u.Path), nil
}
