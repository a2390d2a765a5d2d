// Package s3folder compares places in an S3 object store. It ignores endpoints, because two endpoints may
// lead to the same store.
package s3folder

import (
	"net/url"
	"path"
	"strings"
)

// Folder is the keys below a prefix of one bucket. The zero value is a whole store.
type Folder struct {
	Bucket string
	Prefix string // "", or ends in a slash
}

// Parse returns the folder of s3://[BUCKET[/PREFIX]][?PARAMETERS], or false for any other location.
func Parse(location string) (Folder, bool) {
	u, err := url.Parse(location)
	if err != nil || !strings.HasPrefix(location, "s3://") {
		return Folder{}, false
	}
	return New(u.Host, u.Path), true
}

// New returns a folder. prefix may begin or end with slashes.
func New(bucket, prefix string) Folder {
	return Folder{bucket, strings.TrimLeft(path.Clean("/"+prefix)+"/", "/")}
}

// Overlaps reports whether f and other are in the same bucket, and one contains the other.
func (f Folder) Overlaps(other Folder) bool {
	return f.Bucket != "" && strings.EqualFold(f.Bucket, other.Bucket) &&
		(strings.HasPrefix(f.Prefix, other.Prefix) || strings.HasPrefix(other.Prefix, f.Prefix))
}

// String returns the URL without parameters.
func (f Folder) String() string {
	if f.Bucket == "" {
		return "s3://"
	}
	return "s3://" + f.Bucket + "/" + f.Prefix
}
