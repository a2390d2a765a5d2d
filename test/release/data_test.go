//go:build release

package release

import (
	"path/filepath"
	"testing"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/processes"
)

// TestReleasedData fills a standalone node of a release. The current binary must find everything in
// its data directory, after a clean stop and after a crash, and in its backup.
func TestReleasedData(t *testing.T) { forEachRelease(t, testReleasedData) }

func testReleasedData(t *testing.T, r release) {
	released, current := r.program(t), currentProgram(t)
	data, s := populateStandalone(t, r)
	original, admin := s.node, s.key
	want, wantKeys := data.observe(s), listKeys(s)
	backup := original.backUp()

	// After a crash, the current binary has to replay the release's log entries.
	original.Kill()
	crashed := original.fork(t)
	original.start(released)
	original.Stop()

	for name, from := range map[string]*node{"clean stop": original, "crash": crashed} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			data, n := data.clone(), from.fork(t)
			n.start(current)
			s := n.connect(admin)
			diffDocuments(want, data.observe(s)).wantNone(t)
			diffDocuments(wantKeys, listKeys(s)).wantNone(t)
			data.checkKeys(s)
			data.resume(s)
			data.shortenBuffers(s)
			n.Stop()
			n.start(current)
			s = n.connect(admin)
			data.waitAllDelivered(s)
			added := newDataset("new")
			added.populate(s, r)
			added.shortenBuffers(s)
			wantOld, wantNew := data.observe(s), added.observe(s)
			n.Stop()
			current.MustRun(t, "inspect", n.Dir)
			if r != firstRelease { // whose inspect command rejects every Glue row
				released.MustRun(t, "inspect", n.Dir)
			}

			// Nothing needed a newer format, so the release can take the directory back.
			n.start(released)
			s = n.connect(admin)
			diffDocuments(data.observe(s), wantOld).wantNone(t)
			diffDocuments(added.observe(s), wantNew).wantNone(t)
			added.checkKeys(s)
			added.resume(s)
			added.waitAllDelivered(s)
			added.observe(s)
			n.Stop()
		})
	}

	t.Run("backup", func(t *testing.T) {
		t.Parallel()
		current.MustRun(t, "backup", "verify", backup)
		data, s := data.clone(), restore(t, current, backup, original.site)
		diffDocuments(want.inBackups(), data.observe(s)).wantNone(t)
		data.shortenBuffers(s)
		s.node.CLI().MustRun(t, "delivery", "resume", "--all", "--key", keyFile(t, s.key))
		s.node.CLI().MustRun(t, "cluster", "resume")
		data.resume(s)
		data.waitAllDelivered(s)
		data.observe(s)
		s.node.Stop()
		current.MustRun(t, "inspect", s.node.Dir)
	})
}

// populateStandalone starts a node of a release and stores a dataset. If the release has a tier, some
// records are only there.
func populateStandalone(t *testing.T, r release) (*dataset, *session) {
	t.Helper()
	released := r.program(t)
	n := newNode(t, newSite(t, r), "dev")
	if r.hasServices() {
		n.Args = append(n.Args, evictAtOnce...)
	}
	n.start(released)
	admin := n.createAdminKey()
	data, s := newDataset("old"), n.connect(admin)
	if r.hasServices() {
		data.createTieredStream(s, n)
		n.Stop()
		n.Args = append(n.Args, evictLater...)
		n.start(released)
		s = n.connect(admin)
		data.checkOnlyInTier(s)
		data.put(s, data.tiered(), true)
	}
	data.populate(s, r)
	return data, s
}

// fork returns a copy of a stopped standalone node and its site.
func (n *node) fork(t *testing.T) *node {
	t.Helper()
	fork := newNode(t, n.site.fork(t), "dev")
	fork.Dir = copyDir(t, n.Dir)
	return fork
}

// backUp takes a backup with the node's binary, and returns its location.
func (n *node) backUp() string {
	n.t.Helper()
	n.waitForSavedMetrics()
	backup := n.t.TempDir()
	n.CLI().MustRun(n.t, "backup", backup)
	return backup
}

// restore starts a new cluster of one node from a backup. Backups hold no access keys, so the
// session has a new one.
func restore(t *testing.T, p processes.Program, backup string, original site) *session {
	t.Helper()
	n := newNode(t, original.forRestore(t), "server", "--bootstrap-expect", "1")
	p.MustRun(t, "restore", backup, "--data-dir", n.Dir, "--tier-to", n.site.tier)
	n.start(p)
	return n.connect(n.createAdminKey())
}

func listKeys(s *session) document {
	s.t.Helper()
	keys, err := s.Keys(s.ctx)
	check(s.t, err)
	seen := document{}
	seen.add(s.t, "access keys", keys)
	return seen
}

// keyFile writes a file for the --key flag.
func keyFile(t testing.TB, key client.NewKey) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "key.json")
	writeFile(t, path, `{"id": "`+key.ID+`", "secret": "`+key.Secret+`"}`)
	return path
}
