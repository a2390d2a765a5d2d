package lake

import (
	"regexp"
	"strings"

	"github.com/runnel-io/runnel/service/bucketsvc/store"
	"github.com/runnel-io/runnel/stream"
)

var bucketName = regexp.MustCompile(`^[\w-][\w.-]{0,254}$`)

// Location names an object or a folder.
type Location struct {
	Bucket string
	Key    string // a folder's key is "" or ends in a slash
}

// Parse parses s3://BUCKET/KEY, or the same with Hadoop's schemes s3a and s3n. It decodes no escapes.
func Parse(url string) (Location, error) {
	scheme, rest, _ := strings.Cut(url, "://")
	if scheme != "s3" && scheme != "s3a" && scheme != "s3n" {
		return Location{}, stream.Errorf(stream.CodeInvalidArgument, "invalid location %.300q: use s3://BUCKET/FOLDER/", url)
	}
	var l Location
	l.Bucket, l.Key, _ = strings.Cut(rest, "/")
	return l, l.check()
}

func (l Location) check() error {
	if !bucketName.MatchString(l.Bucket) {
		return stream.Errorf(stream.CodeInvalidArgument, "invalid location %.300q: the bucket name is missing or invalid", l)
	}
	if l.Key == "" {
		return nil
	}
	if err := store.CheckKey(l.Key); err != nil {
		return stream.Errorf(stream.CodeInvalidArgument, "invalid location %.300q: %v", l, err)
	}
	return nil
}

// String returns the s3:// URL.
func (l Location) String() string { return "s3://" + l.Bucket + "/" + l.Key }

// Folder returns l as a folder.
func (l Location) Folder() Location {
	if !l.isFolder() {
		l.Key += "/"
	}
	return l
}

func (l Location) isFolder() bool { return l.Key == "" || strings.HasSuffix(l.Key, "/") }

// Join returns the location of a relative key in the folder l. A View rejects the result if it is invalid.
func (l Location) Join(relative string) Location {
	return Location{l.Bucket, l.Folder().Key + relative}
}

// Hidden reports whether Hive ignores a key that is relative to a table's folder: a file or folder in it
// begins with an underscore or a dot, or it is one of Hadoop's folder markers.
func Hidden(relative string) bool {
	relative = "/" + relative
	return strings.Contains(relative, "/_") || strings.Contains(relative, "/.") || strings.HasSuffix(relative, "_$folder$")
}
