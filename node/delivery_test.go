package node_test

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/destination/directory"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
)

// TestDeliversWhateverCallersNeed has a node whose callers need access keys deliver what is
// put into a delivery stream, for which it must need none.
func TestDeliversWhateverCallersNeed(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		dir := t.TempDir()
		all, err := directory.Open(dir)
		if err != nil {
			t.Fatal(err)
		}
		defer all.Close()
		n := testcluster.Start(t, broker.Config{}, func(cfg *node.Config) {
			cfg.Auth = auth.Strict
			cfg.Delivery.Buckets = func(bucket, _ string) (destination.Store, error) { return destination.Under(all, bucket), nil }
		})
		key, err := n.Client(t).CreateKey(ctx, client.KeySpec{User: "ann", Policies: []string{`{"Statement":{"Effect":"Allow","Action":"firehose:*","Resource":"*"}}`}})
		if err != nil {
			t.Fatal(err)
		}
		ann := n.Client(t, client.WithKey(key.ID, key.Secret, key.SessionToken))
		if err := ann.CreateDelivery(ctx, "archive", "", client.Bucket{Name: "b", BufferMiB: 1}); err != nil {
			t.Fatal(err)
		}
		testenv.Eventually(t, "the record is delivered", func() (delivered bool) {
			_, _ = ann.PutDelivery(ctx, "archive", [][]byte{[]byte("hello")}) // it is CREATING at first
			err := filepath.WalkDir(filepath.Join(dir, "b"), func(path string, d fs.DirEntry, err error) error {
				if err == nil && d.Type().IsRegular() {
					b, readErr := os.ReadFile(path)
					delivered = delivered || strings.HasPrefix(string(b), "hello")
					return readErr
				}
				return nil // there is no directory before the first object
			})
			if err != nil {
				t.Fatal(err)
			}
			return delivered
		})
	})
}
