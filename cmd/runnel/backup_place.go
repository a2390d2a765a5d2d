package main

import (
	"context"
	"net/url"
	"path/filepath"
	"strings"

	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/backup/s3"
)

// placeOf is the place that a user names: a directory, file:///DIR or
// s3://BUCKET/PREFIX. Credentials and region of S3 are found as the AWS CLI finds
// them.
func placeOf(ctx context.Context, text string) (backup.Place, error) {
	scheme, rest, isURL := strings.Cut(text, "://")
	if !isURL {
		return dirOf(text)
	}
	switch scheme {
	case "file":
		return dirOf(rest)
	case "s3":
		return bucketOf(ctx, text)
	}
	return nil, usage("unsupported backup location %s://; use a directory or s3://BUCKET/PREFIX", scheme)
}

func dirOf(path string) (backup.Place, error) {
	if path == "" {
		return nil, usage("specify a directory or s3://BUCKET/PREFIX")
	}
	abs, err := filepath.Abs(path)
	return backup.Dir(abs), err
}

func bucketOf(ctx context.Context, text string) (backup.Place, error) {
	u, err := url.Parse(text)
	if err != nil || u.Host == "" || u.User != nil {
		return nil, usage("invalid S3 URL: use s3://BUCKET/PREFIX without credentials, which are looked up as in the AWS CLI")
	}
	client, err := s3Client(ctx, "s3://", u.Query())
	if err != nil {
		return nil, err
	}
	return s3.New(client, u.Host, u.Path), nil
}
