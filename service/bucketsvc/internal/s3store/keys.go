package s3store

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/runnel-io/runnel/service/bucketsvc/internal/backend"
	"github.com/runnel-io/runnel/service/bucketsvc/store"
)

// checkPath returns an error if a store could take a key, or a prefix of one, for another key. Many stores
// are file systems underneath. SeaweedFS also reads a backslash as a slash, and keeps parts and old versions in
// folders beside the objects. A key that such a store would alias could leave its folder or evade a policy.
func checkPath(path string) error {
	path = "/" + path
	var problem string
	switch {
	case strings.Contains(path, "//"), strings.Contains(path, "/./"), strings.Contains(path, "/../"):
		problem = "a folder without a name, or named . or .."
	case strings.ContainsAny(path, "\\\uFFFE\uFFFF"): // XML cannot hold the last two
		problem = "a backslash, U+FFFE or U+FFFF"
	case strings.Contains(path, "/.uploads/"), strings.Contains(path, ".versions/"):
		problem = "a folder named .uploads or *.versions"
	default:
		return nil
	}
	return keyError(problem)
}

type keyError string

func (e keyError) Error() string {
	return "a key in an object store cannot have " + string(e)
}

func (keyError) Unwrap() error { return store.ErrInvalidKey }

// checkKey checks a key's last segment like a folder, because in SeaweedFS it can name one.
func checkKey(key string) error { return checkPath(strings.TrimSuffix(key, "/") + "/") }

// key returns the key in the real bucket.
func (b *Bucket) key(key string) (*string, error) {
	real := b.at.Prefix + key
	for _, err := range []error{store.CheckKey(key), store.CheckKey(real), checkKey(key)} {
		if err != nil {
			return nil, err
		}
	}
	return &real, nil
}

// ownKey is the reverse of key. It returns false for a key that is outside b or cannot be served.
func (b *Bucket) ownKey(real *string) (string, bool) {
	if real == nil {
		return "", false
	}
	key, inside := strings.CutPrefix(*real, b.at.Prefix)
	_, err := b.key(key)
	return key, inside && err == nil
}

// versionID has no slash, because some stores make it part of a file name.
var versionID = regexp.MustCompile(`^[\w.+=:-]{1,1000}$`)

// locate returns the real key, and the version or nil.
func (b *Bucket) locate(ref backend.Ref) (key, version *string, err error) {
	if key, err = b.key(ref.Key); err != nil || ref.Version == "" {
		return key, nil, err
	}
	if !b.IsReal() || !versionID.MatchString(ref.Version) {
		return nil, nil, fmt.Errorf("%w: %.100q", backend.ErrNoVersion, ref.Version)
	}
	return key, &ref.Version, nil
}

// checkRequests checks the key and the prefix of every request, so that it also covers delivery and queries.
// At the build step, the path is the key alone.
func checkRequests(stack *middleware.Stack) error {
	return stack.Build.Add(middleware.BuildMiddlewareFunc("CheckKey", func(ctx context.Context, in middleware.BuildInput, next middleware.BuildHandler) (out middleware.BuildOutput, m middleware.Metadata, err error) {
		u := in.Request.(*smithyhttp.Request).URL
		if key := strings.TrimPrefix(u.Path, "/"); key != "" {
			err = checkKey(key)
		}
		if err == nil {
			err = checkPath(u.Query().Get("prefix"))
		}
		if err != nil {
			return out, m, err
		}
		return next.HandleBuild(ctx, in)
	}), middleware.Before)
}
