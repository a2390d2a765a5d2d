//go:build release

package release

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/blockmix"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/test/internal/workload"
)

// TestReleasedClientBacksUpCompressedData runs the release's backup command against a finalized node,
// which has compressed objects in its tier and compressed blocks on its disk.
func TestReleasedClientBacksUpCompressedData(t *testing.T) {
	forEachReleaseSince(t, secondRelease, testReleasedClientBacksUpCompressedData)
}

func testReleasedClientBacksUpCompressedData(t *testing.T, r release) {
	current := currentProgram(t)
	n := newNode(t, newSite(t, r), append([]string{"dev"}, evictLater...)...)
	n.start(current)
	n.CLI().MustRun(t, "cluster", "finalize")
	admin := n.createAdminKey()
	restart := func(flags []string) *session {
		n.Stop()
		n.Args = append(n.Args, flags...)
		n.start(current)
		return n.connect(admin)
	}
	data, s := newDataset("new"), n.connect(admin)
	data.createMixedStream(s)
	for i := range 18 { // so that the object spans two pieces of the backup
		batch := []client.Record{{PartitionKey: "noise", Data: testenv.Noise(fmt.Sprint(i), 500<<10)}}
		results, err := s.PutMany(s.ctx, data.mixed(), batch)
		check(t, err)
		data.acknowledged(t, data.mixed(), batch, results, false)
	}
	data.createTieredStream(restart(evictAtOnce), n)
	local := newDataset("local")
	local.createMixedStream(restart(evictLater))
	check(t, workload.CountBlocks(t, n.GRPC, local.mixed(), client.WithKey(admin.ID, admin.Secret, "")).Want(blockmix.Plain, blockmix.Fast))

	backup, released := t.TempDir(), n.CLI()
	released.Binary = r.program(t).Binary
	checkRestore := func() {
		t.Helper()
		current.MustRun(t, "backup", "verify", backup)
		s := restore(t, current, backup, n.site)
		data.checkAllRecords(s)
		local.checkAllRecords(s)
		s.node.Stop()
	}
	released.MustRun(t, "backup", backup)
	checkRestore()

	// The node must detect damage, because the second release cannot look inside a compressed object.
	check(t, filepath.WalkDir(n.site.tier, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			writeFile(t, path, "damaged")
		}
		return err
	}))
	want := "is corrupt"
	if r.compresses() {
		want = "exit code 7" // It asks for objects as they are stored, and gets another message.
	}
	if err := released.Run(t, "backup", t.TempDir()).Err(); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("a backup of damaged objects returned %v", err)
	}

	// Both clients reuse the release's copies, and so do not read the damaged objects.
	released.MustRun(t, "backup", backup)
	n.CLI().MustRun(t, "backup", backup)
	checkRestore()
}
