//go:build release

package release

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/runnel-io/runnel/client"
)

// TestReleasedData fills a standalone node of the release. The current binary must
// find everything in its data directory, after a clean stop and after a crash, and
// in its backup.
func TestReleasedData(t *testing.T) {
	t.Parallel()
	released, current := releasedBinary(t), currentBinary(t)
	original := newSite(t)
	n := newNode(t, original.args("dev")...)
	n.start(released)
	admin := n.createAdminKey()
	s := n.connect(admin)
	data := populate(s, "old")
	want, wantKeys := data.observe(s), listKeys(s)
	backup := t.TempDir()
	mustRun(t, released, "backup", backup, "--endpoint", n.grpc)

	// After a crash, the current binary has to replay the release's log entries.
	n.kill()
	crashed := filepath.Join(t.TempDir(), "crashed")
	check(t, os.CopyFS(crashed, os.DirFS(n.dir)))
	n.start(released)
	n.stop()

	for name, dir := range map[string]string{"clean stop": n.dir, "crash": crashed} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			data, n := data.clone(), newNode(t, original.fork(t).args("dev")...)
			n.dir = dir
			n.start(current)
			s := n.connect(admin)
			diffDocuments(want, data.observe(s)).wantNone(t)
			diffDocuments(wantKeys, listKeys(s)).wantNone(t)
			data.checkKeys(s)
			data.resume(s)
			data.shortenBuffers(s)
			n.stop()
			n.start(current)
			s = n.connect(admin)
			data.waitAllDelivered(s)
			added := populate(s, "new")
			added.shortenBuffers(s)
			wantOld, wantNew := data.observe(s), added.observe(s)
			n.stop()
			mustRun(t, current, "inspect", n.dir)

			// Nothing needed a newer format, so the release can take the directory back.
			// Its own inspect command is not run, because it rejects every Glue row.
			n.start(released)
			s = n.connect(admin)
			diffDocuments(data.observe(s), wantOld).wantNone(t)
			diffDocuments(added.observe(s), wantNew).wantNone(t)
			added.checkKeys(s)
			added.resume(s)
			added.waitAllDelivered(s)
			n.stop()
		})
	}

	t.Run("backup", func(t *testing.T) {
		t.Parallel()
		mustRun(t, current, "backup", "verify", backup)
		data, s := data.clone(), restore(t, backup, original)
		diffDocuments(want, data.observe(s)).wantNone(t)
		data.shortenBuffers(s)
		mustRun(t, current, "delivery", "resume", "--all", "--endpoint", s.node.grpc, "--key", keyFile(t, s.key))
		data.resume(s)
		data.waitAllDelivered(s)
		data.observe(s)
		s.node.stop()
		mustRun(t, current, "inspect", s.node.dir)
	})
}

// restore starts a new cluster of one current node from a backup. Backups hold no
// access keys, so the session has a new one.
func restore(t *testing.T, backup string, original site) *session {
	t.Helper()
	n := newNode(t, original.fork(t).args("server", "--bootstrap-expect", "1")...)
	mustRun(t, currentBinary(t), "restore", backup, "--data-dir", n.dir)
	n.start(currentBinary(t))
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
