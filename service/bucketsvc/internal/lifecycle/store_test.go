//go:build integration

package lifecycle

import (
	"errors"
	"io"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/delivery/deliverytest"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/service/bucketsvc/internal/backend"
	"github.com/runnel-io/runnel/service/bucketsvc/internal/s3store"
	"github.com/runnel-io/runnel/service/bucketsvc/store"
)

// TestExpiryInAnObjectStore covers everything that is deleted by age, because SeaweedFS is slow to start.
func TestExpiryInAnObjectStore(t *testing.T) {
	ctx := t.Context()
	must := func(results ...any) {
		if t.Helper(); results[len(results)-1] != nil {
			t.Fatal(results...)
		}
	}
	t.Setenv("AWS_ACCESS_KEY_ID", deliverytest.BucketKey)
	t.Setenv("AWS_SECRET_ACCESS_KEY", deliverytest.BucketSecret)
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	objects, err := s3store.Open(ctx, s3store.Config{
		URL: "s3://?region=us-east-1&endpoint=" + deliverytest.SeaweedFS(t), Cluster: func() string { return "0" }, Logger: slog.New(slog.DiscardHandler),
	})
	must(err)
	b := objects.Bucket("lake")
	testenv.EventuallyNoError(t, "SeaweedFS creates the bucket", func() error { return b.Create(ctx) })
	must(b.SetVersioning(ctx, "Enabled"))
	for _, key := range []string{"old/a", "old/a", "old/a", "old/a", "kept", "kept", "tmp/a"} {
		must(b.Put(ctx, key, store.Body{Reader: strings.NewReader("x"), Size: 1}, store.Attributes{}, store.Condition{}))
	}
	upload, err := b.CreateUpload(ctx, store.Upload{Key: "unfinished"})
	must(err)
	must(b.PutPart(ctx, upload, 1, store.Body{Reader: strings.NewReader("x"), Size: 1}))
	must(objects.PutResult(ctx, "query", io.NewSectionReader(strings.NewReader("rows"), 0, 4)))

	old, err := parseRule("<Prefix>old/</Prefix><NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays>" +
		"<NewerNoncurrentVersions>1</NewerNoncurrentVersions></NoncurrentVersionExpiration>")
	must(err)
	tmp, err := parseRule("<Prefix>tmp/</Prefix><Expiration><Days>1</Days><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>" +
		"<NoncurrentVersionExpiration><NoncurrentDays>5</NoncurrentDays></NoncurrentVersionExpiration>")
	must(err)
	for _, c := range []struct {
		days           time.Duration
		versions       string
		result, upload bool
	}{
		{0, "kept kept old/a old/a old/a old/a tmp/a", true, true},
		{3, "kept kept old/a old/a tmp/a tmp/a", false, true}, // a delete marker hides tmp/a
		{8, "kept kept old/a old/a tmp/a", false, false},
		{9, "kept kept old/a old/a", false, false},
	} {
		s := sweep{bucket: b, versions: b, rules: slices.Concat(old, tmp), now: time.Now().Add(c.days * day), confirm: func() error { return nil }}
		must(errors.Join(s.run(ctx), objects.Sweep(ctx, s.now)))
		page, err := b.Versions(ctx, store.Query{Limit: 100}, "")
		must(err)
		var keys []string
		for _, v := range page.Versions {
			keys = append(keys, v.Key)
		}
		uploads, err := b.Uploads(ctx)
		must(err)
		result, err := objects.OpenResult(ctx, "query", 0)
		if err == nil {
			result.Close()
		}
		if got := strings.Join(keys, " "); got != c.versions || (err == nil) != c.result || (len(uploads) > 0) != c.upload {
			t.Errorf("after %d days: versions %q, uploads %v, result %v; want %+v", c.days, got, uploads, err, c)
		}
	}
	o, err := b.Open(ctx, backend.Ref{Key: "old/a"}, backend.Hint{})
	must(err)
	must(o.Close())
}
