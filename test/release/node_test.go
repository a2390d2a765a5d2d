//go:build release

package release

import (
	"crypto/sha256"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// site holds the files that a cluster keeps outside its data directories.
type site struct {
	keyring, buckets string
	tier             string // "" if the release has no services
}

// newSite creates a key ring with the released binary. Its key has been rotated.
func newSite(t testing.TB, r release) site {
	t.Helper()
	return newSiteWith(t, r, r.program(t))
}

// newSiteWith creates a site for the features of a release with any binary.
func newSiteWith(t testing.TB, r release, p processes.Program) site {
	t.Helper()
	s := site{keyring: filepath.Join(t.TempDir(), "keyring.json"), buckets: t.TempDir()}
	if r.hasServices() {
		s.tier = t.TempDir()
	}
	p.MustRun(t, "keyring", "create", "--keyring", s.keyring, "--alias", "records")
	p.MustRun(t, "keyring", "create", "--keyring", s.keyring, "--alias", "aws/kinesis") // KMS keys stand for this one
	p.MustRun(t, "keyring", "rotate", "alias/records", "--keyring", s.keyring)
	return s
}

func (s site) hasServices() bool { return s.tier != "" }

// forRestore returns a site with the same key ring, a copy of the buckets and an empty tier.
func (s site) forRestore(t testing.TB) site {
	t.Helper()
	s.buckets = copyDir(t, s.buckets)
	if s.hasServices() {
		s.tier = t.TempDir()
	}
	return s
}

// fork returns a site with the same key ring and copies of everything else.
func (s site) fork(t testing.TB) site {
	t.Helper()
	s.buckets = copyDir(t, s.buckets)
	if s.hasServices() {
		s.tier = copyDir(t, s.tier)
	}
	return s
}

// copyDir copies a directory as the manual advises. An object's metadata depends on its extended
// attributes and modification time, which os.CopyFS drops.
func copyDir(t testing.TB, from string) string {
	t.Helper()
	to := t.TempDir()
	if out, err := exec.Command("cp", "-a", from+"/.", to).CombinedOutput(); err != nil {
		t.Fatalf("copy %s: %v\n%s", from, err, out)
	}
	return to
}

// flags returns the flags of a node at the site. With --pack-from 1, even a small load stores some
// blocks in packs before format version 5.
func (s site) flags(t testing.TB) []string {
	t.Helper()
	if s == (site{}) {
		return nil
	}
	flags := []string{"--auth", "strict", "--keyring", s.keyring, "--delivery-to", s.buckets, "--pack-from", "1"}
	if !s.hasServices() {
		return flags
	}
	self, err := os.Executable()
	check(t, err)
	secrets := t.TempDir()
	writeFile(t, filepath.Join(secrets, mirrorSecret), `{"access_key_id": "test", "secret_access_key": "test"}`)
	flags = append(flags, "--delivery-secrets", secrets, "--delivery-local") // for the sources of mirrors
	return append(flags, "--tier-to", s.tier, "--function-uploads", "--function-runtime", functionRuntime+"="+self+" "+runtimeArgument)
}

// node is a data directory and a set of addresses at a site. Any binary can run on it.
type node struct {
	*processes.Node
	t    testing.TB
	site site
	// members are the nodes of its cluster, or nil if it is alone.
	members []*node
	// clockOffset is the node's time minus the machine's, in nanoseconds. It is zero except for the stored fixtures.
	clockOffset atomic.Int64
}

// newNode returns a node that has not started. The first of args is "dev" or "server". With the zero
// site, the node has the default settings.
func newNode(t testing.TB, s site, args ...string) *node {
	t.Helper()
	return &node{Node: processes.NewNode(t, processes.Program{}, slices.Concat(args, s.flags(t))...), t: t, site: s}
}

func (n *node) start(p processes.Program) {
	n.t.Helper()
	n.Program = p
	n.Start()
}

func (n *node) runsRelease() bool {
	return slices.ContainsFunc(allReleases, func(r release) bool { return strings.Contains(n.Binary, r.commit) })
}

func (n *node) now() time.Time { return time.Now().Add(time.Duration(n.clockOffset.Load())) }

// waitForStoreUpgrade waits until the node's store has followed the cluster's format version. That
// marker lets an older binary reject the directory before it changes a file, so every new format
// version must raise newestVersion in package storage.
func (n *node) waitForStoreUpgrade() {
	n.t.Helper()
	testenv.Eventually(n.t, "the node at "+n.GRPC+" raises the format of its store", func() bool {
		return strings.Contains(n.Log(), "upgraded the storage format")
	})
}

// fileHashes returns the hash of each file in the node's data directory.
func (n *node) fileHashes() map[string][sha256.Size]byte {
	n.t.Helper()
	hashes := map[string][sha256.Size]byte{}
	check(n.t, filepath.WalkDir(n.Dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		content, err := os.ReadFile(path)
		hashes[path] = sha256.Sum256(content)
		return err
	}))
	return hashes
}
