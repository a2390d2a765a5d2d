package s3store

import (
	"path"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/runnel-io/runnel/delivery/objectname"
	"github.com/runnel-io/runnel/internal/aws/s3folder"
)

// An accepted key means the same to a store that resolves paths, and delivery's keys are always accepted.
func FuzzKey(f *testing.F) {
	for _, key := range []string{"a/b", "a/", `..\x`, "../x", "a//b", ".uploads/.uploads/.uploads/x", "k.versions", `a\.uploads`, "/a", "a/./b"} {
		f.Add(key)
	}
	b := &Bucket{at: s3folder.New("real", "lake/bucket")}
	f.Fuzz(func(t *testing.T, key string) {
		if real, err := b.key(key); err == nil {
			if resolved := path.Clean(strings.ReplaceAll(*real, `\`, "/")); resolved != "lake/bucket/"+strings.TrimSuffix(key, "/") {
				t.Errorf("%q is accepted, but may mean %q", key, resolved)
			}
		}
		if in := (&s3.PutObjectInput{Key: &key}); objectname.Check(key) == nil {
			escapeNewKey(in)
			once := *in.Key
			if escapeNewKey(in); checkKey(once) != nil || *in.Key != once {
				t.Errorf("%q is escaped as %q and then %q: %v", key, once, *in.Key, checkKey(once))
			}
		}
	})
}
