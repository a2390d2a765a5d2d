//go:build integration

package s3

import (
	"io"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/runnel-io/runnel/delivery/deliverytest"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// served is a bucket of a real server.
type served struct {
	*Store
	client *s3.Client
	bucket *string
}

func (b *served) Objects(t *testing.T) map[string][]byte { return deliverytest.ObjectsOf(t, b.Store) }

func (b *served) Leftovers(t *testing.T) int {
	t.Helper()
	under, err := b.client.ListMultipartUploads(t.Context(), &s3.ListMultipartUploadsInput{Bucket: b.bucket})
	if err != nil {
		t.Fatal(err)
	}
	return len(under.Uploads)
}

// TestSeaweedFS has a server that nobody here wrote. It checks signatures and keeps the promise
// of conditional writes.
func TestSeaweedFS(t *testing.T) {
	client := deliverytest.ClientOf(deliverytest.SeaweedFS(t))
	open := func(t *testing.T) *served {
		bucket := aws.String("b" + strings.ToLower(strings.NewReplacer("/", "-", "_", "-").Replace(t.Name())))
		testenv.EventuallyNoError(t, "SeaweedFS, which serves S3 before it can store, creates the bucket", func() error {
			_, err := client.CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: bucket})
			return err
		})
		return &served{New(client, *bucket, ""), client, bucket}
	}
	deliverytest.Store(t, func(t *testing.T) (destination.Store, deliverytest.Place) {
		b := open(t)
		return b, b
	})
	t.Run("get", func(t *testing.T) { deliverytest.Get(t, open(t)) })
	t.Run("browser", func(t *testing.T) { deliverytest.Browser(t, open(t)) })
	t.Run("backslashes", func(t *testing.T) { testBackslashes(t, open(t)) })
}

// SeaweedFS reads a backslash as a slash, and resolves "..".
func testBackslashes(t *testing.T, b *served) {
	const outside = `..\secret`
	ctx, folder := t.Context(), destination.Under(b.Store, "folder").(destination.Archive)
	put := func(s destination.Store, name string) {
		err := s.Put(ctx, destination.Object{Name: name, Replace: true, Write: func(w io.Writer) error {
			_, err := io.WriteString(w, name)
			return err
		}})
		if err != nil {
			t.Fatal(err)
		}
	}
	put(b, "secret")
	put(folder, outside)
	if _, err := folder.Open(ctx, outside); err == nil {
		t.Error("an object outside the folder was opened")
	}
	if folder.Remove(ctx, outside) == nil {
		t.Error("an object outside the folder was removed")
	}
	if got := b.Objects(t); len(got) != 2 || string(got["secret"]) != "secret" || string(got["folder/..%5Csecret"]) != outside {
		t.Errorf("the bucket has %q", got)
	}
}
