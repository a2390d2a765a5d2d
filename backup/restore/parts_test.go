package restore_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/backup/restore"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/host/cert"
	"github.com/runnel-io/runnel/internal/host/peer"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/recovery"
)

func tempDirs(t *testing.T, n int) (dirs []string) {
	for range n {
		dirs = append(dirs, t.TempDir())
	}
	return dirs
}

// startIn starts one node in each directory.
func startIn(t *testing.T, dirs []string, edit ...func(*node.Config)) *cluster {
	t.Helper()
	return start(t, len(dirs), "", append(edit, func(cfg *node.Config) {
		cfg.DataDir, cfg.FS = dirs[slices.Index(cfg.Join, cfg.Broker.Advertised.Peer)], nil
	})...)
}

func withGroups(n int) func(*node.Config) {
	return func(cfg *node.Config) { cfg.Broker.DataGroups = n }
}

func withReplicas(n int) func(*node.Config) {
	return func(cfg *node.Config) { cfg.Broker.Replication = n }
}

// restoreParts restores one part into each directory, and returns the total number of records.
func restoreParts(t *testing.T, cfg restore.Config, dirs []string) (records int) {
	t.Helper()
	cfg.Random, cfg.Now, cfg.Parts = rand.Reader, time.Now, len(dirs)
	for i, dir := range dirs {
		cfg.Dir, cfg.Part = dir, i+1
		res, err := restore.Run(t.Context(), cfg)
		noError(t, err)
		records += int(res.Records)
	}
	return records
}

func recoverParts(t *testing.T, dirs []string) {
	t.Helper()
	for i, dir := range dirs {
		_, _, err := recovery.Run(recovery.Config{Dir: dir, Part: i + 1, Parts: len(dirs), Random: rand.Reader, Now: time.Now})
		noError(t, err)
	}
}

// wantStartError starts a node in each directory, and checks the first error.
func wantStartError(t *testing.T, want string, dirs []string, edit ...func(*node.Config)) {
	t.Helper()
	ctx, cancel := context.WithCancelCause(t.Context())
	defer time.AfterFunc(patience, func() { cancel(errors.New("no node failed")) }).Stop()
	configs, join := make([]node.Config, len(dirs)), make([]string, len(dirs))
	for i, dir := range dirs {
		l := testnet.Listen(t)
		join[i] = l.Addr().String()
		configs[i] = node.Config{DataDir: dir, Peer: l, Join: join, Expect: len(dirs), Dial: testnet.Dialer(t)}
		configs[i].Broker.Advertised = broker.Addresses{Peer: join[i]}
	}
	var all sync.WaitGroup
	for _, cfg := range configs {
		for _, f := range edit {
			f(&cfg)
		}
		all.Go(func() {
			n, err := node.Start(ctx, cfg)
			if err == nil {
				err = errors.Join(errors.New("a node started"), n.Close(t.Context()))
			}
			cancel(err)
		})
	}
	all.Wait()
	if err := context.Cause(ctx); !errors.Is(err, node.ErrParts) || !strings.Contains(err.Error(), want) {
		t.Fatalf("got %v, want %q", err, want)
	}
}

func (c *cluster) wantRecords(t *testing.T, name string, l *ledger) {
	t.Helper()
	want := l.copy()
	maps.DeleteFunc(want, func(at place, _ uint64) bool { return at.stream != name })
	if got := c.read(t, name); !maps.Equal(got, want) || len(want) == 0 {
		t.Fatalf("stream %s has %d records that differ from the %d written", name, len(got), len(want))
	}
}

// waitReplicated waits until every data group has its replicas, and no others.
func (c *cluster) waitReplicated(t *testing.T, replicas int) {
	t.Helper()
	testenv.EventuallyNoError(t, "all groups are replicated", func() error {
		status, err := c.nodes[0].Broker().ClusterStatus(t.Context())
		copies := map[uint32]int{}
		for _, n := range status.Nodes {
			for _, g := range n.Status.Groups {
				voters := 0
				for _, m := range g.Members {
					if m.Voter {
						voters++
					}
				}
				if copies[g.ID]++; g.ID != 0 && (voters != replicas || g.Leader == "" || g.Quarantined != "" || copies[g.ID] > replicas) {
					return fmt.Errorf("node %s has %+v; to do: %q", n.ID, g, status.Todo)
				}
			}
		}
		return err
	})
}

// crowd makes "p" move. It writes two partitions of one family: the first is in the slot of "p", and the
// second in a higher slot of the same group.
func crowd(t *testing.T, store *kv.Store) {
	t.Helper()
	for _, p := range []kv.Partition{"crowd/248", "crowd/63"} {
		_, err := store.Commit(t.Context(), p, kv.Txn{Put: []kv.Put{{Key: []byte("k")}}})
		noError(t, err)
	}
}

// secured turns on strict auth, and gives each node a certificate with a new name.
func secured(t *testing.T) func(*node.Config) {
	dir, issued := t.TempDir(), 0
	noError(t, cert.MakeAuthorities(dir, time.Hour, time.Now()))
	return func(cfg *node.Config) {
		issued++
		cfg.Auth, cfg.Broker.CertName = auth.Strict, fmt.Sprint("node", issued)
		files, err := cert.Make(dir, dir, cert.Spec{Kind: cert.Node, Name: cfg.Broker.CertName, Life: time.Hour}, time.Now())
		noError(t, err)
		cfg.PeerTLS = &peer.TLS{CertFile: files.Cert, KeyFile: files.Key, CAFile: dir + "/node-ca.crt"}
	}
}

// signedIn returns the cluster with a client that has an access key.
func (c *cluster) signedIn(t *testing.T) *cluster {
	t.Helper()
	k, err := c.client.CreateKey(t.Context(), client.KeySpec{Policies: []string{`{"Statement":{"Effect":"Allow","Action":"*","Resource":"*"}}`}})
	noError(t, err)
	user, err := client.New(c.nodes[len(c.nodes)-1].Addr().GRPC, client.WithKey(k.ID, k.Secret, ""), client.WithDialOptions(testnet.DialOption(t)))
	noError(t, err)
	t.Cleanup(func() { _ = user.Close() })
	return &cluster{nodes: c.nodes, client: user}
}

// moveCounter upgrades a cluster of five nodes, and waits until partition "p" has moved to a new group.
func (c *cluster) moveCounter(t *testing.T) {
	t.Helper()
	store := c.nodes[0].KV()
	_, home, _ := store.Locate("p")
	noError(t, c.client.Finalize(t.Context(), metadata.ProgramVersion))
	time.Sleep(10 * time.Second) // until the group exists
	crowd(t, store)
	testenv.Eventually(t, "the partition has moved", func() bool {
		_, group, _ := store.Locate("p")
		return group != home
	})
	c.waitReplicated(t, 3)
}

// A backup is restored onto three of five nodes, and a key-value slot moves. Two nodes are then lost, and the
// others recover. Their backup is restored in parts again.
func TestRestoreAndRecoverInParts(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		ring := &keyring.Ring{}
		_, err := ring.Create(keyring.DefaultAlias, time.Now())
		noError(t, err)
		withRing := func(cfg *node.Config) { cfg.Keys = ring }
		secondRelease := func(cfg *node.Config) { cfg.Broker.Supports = 5 }
		old, l, to := start(t, 1, "", secondRelease, withRing, withGroups(3)), newLedger(), backup.Dir(t.TempDir())
		old.create(t, "load", 1)
		old.create(t, "bulk", 6)
		noError(t, old.nodes[0].Broker().StartEncryption(t.Context(), "bulk", keyring.DefaultAlias))
		noError(t, old.put(t.Context(), l, "bulk", "bulk", 200, 1000))
		const abroad = "000000000000/eu-west-1/bulk"
		old.create(t, abroad, 1)
		noError(t, old.put(t.Context(), l, abroad, "abroad", 20, 100))
		revision, err := count(t.Context(), old.nodes[0].KV())
		noError(t, err)
		m, late := old.backup(t, to), newLedger()
		noError(t, old.put(t.Context(), late, "bulk", "late", 100, 100))
		old.stop(t)
		continues := func(c *cluster) {
			t.Helper()
			c = c.signedIn(t)
			c.wantRecords(t, abroad, l)
			c.wantRecords(t, "bulk", l)
			item, err := c.nodes[0].KV().Get(t.Context(), "p", []byte("counter"))
			noError(t, err)
			next, err := count(t.Context(), c.nodes[0].KV())
			if err != nil || item.Revision != revision || next < revision+1000 { // revisions must jump
				t.Fatalf("revision %d became %d, and is followed by %d: %v", revision, item.Revision, next, err)
			}
			time.Sleep(5 * time.Second) // the larger cluster adds groups, which must not reuse numbers either
			fresh := c.goesOn(t, late.seen)
			c.readsOn(t, late.seen)
			noError(t, c.client.DeleteStream(t.Context(), "later"))
			maps.Copy(l.seen, fresh.seen)
			revision, late = next, fresh
			c.waitReplicated(t, 3)
		}

		dirs, secure := tempDirs(t, 5), secured(t)
		if records := restoreParts(t, restore.Config{From: to, Manifest: m}, dirs[:3]); records != len(l.seen) {
			t.Errorf("the parts have %d of %d records", records, len(l.seen))
		}
		c := startIn(t, dirs, withRing, secure)
		if version := c.nodes[0].Broker().Topology().Version; version != 5 {
			t.Errorf("the restored cluster has format version %d", version)
		}
		continues(c)
		c.moveCounter(t)
		c.stop(t)

		recoverParts(t, dirs[2:])
		c = startIn(t, append(dirs[2:], t.TempDir()), withRing, secure)
		continues(c)

		dirs, to = tempDirs(t, 3), backup.Dir(t.TempDir())
		restoreParts(t, restore.Config{From: to, Manifest: c.backup(t, to)}, dirs)
		c.stop(t)
		continues(startIn(t, dirs, withRing, secure))
	})
}

func TestWrongPartsChangeNothing(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		firstRelease := func(cfg *node.Config) { cfg.Broker.Supports = 3 } // parts must not need a newer format
		old, l, to := start(t, 1, "", firstRelease), newLedger(), backup.Dir(t.TempDir())
		old.create(t, "s", 2)
		noError(t, old.put(t.Context(), l, "s", "s", 40, 100))
		dirs, again, other := tempDirs(t, 2), tempDirs(t, 2), tempDirs(t, 2)
		cfg := restore.Config{From: to, Manifest: old.backup(t, to)}
		restoreParts(t, cfg, dirs)
		restoreParts(t, cfg, again)
		restoreParts(t, restore.Config{From: to, Manifest: old.backup(t, to)}, other)
		joining := func(c *cluster) func(*node.Config) {
			return func(cfg *node.Config) { cfg.Join, cfg.Expect = []string{c.nodes[0].Broker().Cluster().Self().Peer}, 2 }
		}
		wantStartError(t, "that is the old cluster", dirs[:1], joining(old))
		old.stop(t)

		wantStartError(t, "both have part 1/2", []string{dirs[0], again[0]})
		wantStartError(t, "same source and count", []string{dirs[0], other[1]})
		wantStartError(t, "parts [1] of backup", []string{dirs[1], t.TempDir()})
		wantStartError(t, "--bootstrap-expect is 1", dirs[:1])
		wantStartError(t, "holds part 1/2", dirs[:1], func(cfg *node.Config) { cfg.Peer = nil })
		if _, _, err := recovery.Run(recovery.Config{Dir: dirs[0], Part: 1, Parts: 1}); !errors.Is(err, recovery.ErrNoMember) {
			t.Errorf("recovery of a restored part: %v", err)
		}
		c := startIn(t, dirs, withReplicas(1))
		wantStartError(t, "already belongs to cluster", again[1:], joining(c))
		c.wantRecords(t, "s", l)
		c.stop(t)
		c = startIn(t, dirs, func(cfg *node.Config) { cfg.Expect = 0 })
		c.wantRecords(t, "s", l)
		c.stop(t)

		recoverParts(t, dirs[:1])
		wantStartError(t, "include more survivors", dirs[:1])
		recoverParts(t, dirs)
		startIn(t, dirs).wantRecords(t, "s", l)
	})
}

func TestPartsWithTieredObjects(t *testing.T) {
	testenv.IntegrationOnly(t)
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		old, to := startTiered(t), backup.Dir(t.TempDir())
		old.create(t, "t", 1) // in the other group
		old.putMiB(t, 1)
		noError(t, old.put(t.Context(), old.written, "t", "t", 16, 64<<10))
		old.evict(t)
		cfg, dirs, before := old.config(t, to, old.backup(t, to)), tempDirs(t, 3), old.objects(t)
		old.stop(t)
		restoreParts(t, cfg, dirs[:2])
		if got := old.objects(t); len(got) != 2*len(before) {
			t.Fatalf("the store had %v, and now has %v", before, got)
		}
		c := startIn(t, dirs, func(cfg *node.Config) { cfg.TierTo = old.dir })
		for _, name := range []string{"s", "t"} {
			c.wantRecords(t, name, old.written)
			noError(t, c.client.DeleteAndPurgeStream(t.Context(), name))
		}
		testenv.Eventually(t, "only the restored objects are deleted", func() bool { return slices.Equal(old.objects(t), before) })
	})
}
