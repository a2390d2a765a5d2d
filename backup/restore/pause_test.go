package restore_test

import (
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/destination/directory"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/stream"
)

// bucketsIn makes nodes deliver to a new directory, and returns a function that reads the lines
// of all objects in it, sorted.
func bucketsIn(t *testing.T) (configure func(*node.Config), lines func() []string) {
	t.Helper()
	dir := t.TempDir()
	store, err := directory.Open(dir)
	check(t, err)
	t.Cleanup(func() { check(t, store.Close()) })
	configure = func(cfg *node.Config) {
		cfg.Delivery.Buckets = func(bucket, _ string) (destination.Store, error) { return destination.Under(store, bucket), nil }
	}
	return configure, func() (all []string) {
		check(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
			switch {
			case err != nil:
				return err
			case name == ".unfinished":
				return fs.SkipDir
			case e.IsDir():
				return nil
			}
			b, err := os.ReadFile(dir + "/" + name)
			all = append(all, strings.Fields(string(b))...)
			return err
		}))
		slices.Sort(all)
		return all
	}
}

func createDelivery(t *testing.T, c *client.Client, name, bucket string) {
	t.Helper()
	check(t, c.CreateDelivery(t.Context(), name, "", client.Bucket{Name: bucket, BufferMiB: 1}))
	testenv.Eventually(t, name+" to become ACTIVE", func() bool {
		d, err := c.DescribeDelivery(t.Context(), name)
		return err == nil && d.Status == client.StatusActive
	})
}

func putLine(t *testing.T, c *client.Client, name, line string) {
	t.Helper()
	results, err := c.PutDelivery(t.Context(), name, [][]byte{[]byte(line + "\n")})
	if err != nil || results[0].Err != nil {
		t.Fatal(err, results)
	}
}

func TestRestorePausesDelivery(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		const other = "000000000000/eu-west-1/clicks"
		configure, lines := bucketsIn(t)
		original := start(t, 3, "", configure)
		for _, name := range []string{"clicks", other} {
			createDelivery(t, original.client, name, "lake")
			putLine(t, original.client, name, "before")
			testenv.Eventually(t, "the first delivery", func() bool {
				d, err := original.client.DescribeDelivery(t.Context(), name)
				return err == nil && len(d.Shards) > 0 && !slices.ContainsFunc(d.Shards, func(s client.DeliveryShard) bool { return s.LagRecords > 0 })
			})
			check(t, original.client.PauseDelivery(t.Context(), name))
			d, err := original.client.DescribeDelivery(t.Context(), name)
			if err != nil || d.Paused == "" || slices.ContainsFunc(d.Shards, func(s client.DeliveryShard) bool { return s.Node != "" }) {
				t.Fatalf("after the pause: %+v, %v", d, err)
			}
			putLine(t, original.client, name, "waiting")
		}
		if _, err := original.client.RetryDelivery(t.Context(), "clicks", client.FailedRecords{}); stream.CodeOf(err) != stream.CodeInUse {
			t.Errorf("a retry of a paused delivery stream: %v", err)
		}
		createDelivery(t, original.client, "running", "lake")
		place := backup.Dir(t.TempDir())
		dir, res := restored(t, place, original.backup(t, place))
		if res.Paused != 3 {
			t.Errorf("the restore paused %d delivery streams, want 3", res.Paused)
		}
		original.stop(t)

		c := start(t, 1, dir, configure).client
		for name, cause := range map[string]string{"running": "restored from a backup", other: "a user paused it"} {
			if d, err := c.DescribeDelivery(t.Context(), name); err != nil || !strings.Contains(d.Paused, cause) {
				t.Errorf("after the restore, %s has Paused = %q, %v", name, d.Paused, err)
			}
		}
		await := func(want ...string) {
			t.Helper()
			testenv.Eventually(t, strings.Join(want, ", "), func() bool { return len(lines()) >= len(want) })
			if got := lines(); !slices.Equal(got, want) {
				t.Fatalf("delivered %q, want %q", got, want)
			}
		}
		createDelivery(t, c, "new", "lake")
		putLine(t, c, "new", "new")
		await("before", "before", "new")
		check(t, c.ResumeDelivery(t.Context(), "clicks"))
		await("before", "before", "new", "waiting")
		if resumed, err := c.ResumeAllDeliveries(t.Context()); err != nil || resumed != 2 {
			t.Errorf("ResumeAllDeliveries = %d, %v; want 2", resumed, err)
		}
		await("before", "before", "new", "waiting", "waiting")
	})
}

func TestBucketOwnersSurviveRestore(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		buckets, lines := bucketsIn(t)
		strict := func(cfg *node.Config) { cfg.Auth = auth.Strict }
		const theirs = "222222222222/us-east-1/clicks"
		as := func(c *cluster, account string) *client.Client {
			k, err := c.client.CreateKey(t.Context(), client.KeySpec{Account: account, Policies: []string{`{"Statement":{"Effect":"Allow","Action":"*","Resource":"*"}}`}})
			check(t, err)
			user, err := client.New(c.nodes[0].Addr().GRPC, client.WithKey(k.ID, k.Secret, ""), client.WithDialOptions(testnet.DialOption(t)))
			check(t, err)
			t.Cleanup(func() { _ = user.Close() })
			return user
		}
		original := start(t, 1, "", buckets, strict)
		tenant := as(original, "222222222222")
		createDelivery(t, tenant, theirs, "theirs")
		putLine(t, tenant, theirs, "x")
		testenv.Eventually(t, "an object", func() bool { return len(lines()) == 1 })
		check(t, tenant.DeleteDelivery(t.Context(), theirs))
		place := backup.Dir(t.TempDir())
		dir, _ := restored(t, place, original.backup(t, place))

		c := start(t, 1, dir, buckets, strict)
		err := as(c, "000000000000").CreateDelivery(t.Context(), "mine", "", client.Bucket{Name: "theirs", BufferMiB: 1})
		if stream.CodeOf(err) != stream.CodeAccessDenied {
			t.Errorf("the cluster's account delivers to the bucket of another: %v", err)
		}
		createDelivery(t, as(c, "222222222222"), theirs+"2", "theirs")
	})
}
