//go:build release

package release

import (
	"fmt"
	"maps"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
)

// TestRollingUpgrade upgrades a released cluster one node at a time, rolls it back,
// and upgrades it again, all under checked load. It then finalizes the upgrade,
// after which the released binary must refuse to run.
func TestRollingUpgrade(t *testing.T) {
	t.Parallel()
	released, current := releasedBinary(t), currentBinary(t)
	u := &upgrade{site: newSite(t), t: t, started: time.Now()}
	u.cluster = startCluster(t, released, u.site.args("server")...)
	u.admin = u.nodes[0].createAdminKey()
	releasedFormat := u.status().Version
	u.load = u.startLoad()
	u.store("released", 0, 1)
	wide := &dataset{name: "packed", records: map[string][]record{}}
	wide.createWideStreams(u.connect(0))

	u.replace(0, current)
	u.exerciseMixed("minority", 0, 1)
	wide.putWide(u.connect(0))
	u.replace(1, current)
	if releasedFormat < metadata.ProgramVersion {
		u.checkFinalizeIsRejected(0, 2)
		u.checkSQLAwaitsFinalize(0, 2)
	}
	u.replace(2, current)
	u.store("current", 2, 0)

	u.replace(2, released)
	u.replace(1, released)
	u.replace(0, released)
	u.checkDatasets(1)
	flushed := u.datasets // The next three restarts deliver what these have pending.
	for _, data := range flushed {
		data.shortenBuffers(u.connect(0))
	}

	u.replace(0, current)
	u.replace(1, current)
	u.exerciseMixed("majority", 2, 1)
	u.replace(2, current)
	if got := u.status().Version; got != releasedFormat {
		t.Fatalf("the format version changed from %d to %d without finalize", releasedFormat, got)
	}

	u.step("finalize")
	eventually(t, func() error { // The leader may not have heard from the last node yet.
		if r := run(t, current, "cluster", "finalize", "--endpoint", u.nodes[0].grpc); r.code != 0 {
			return fmt.Errorf("finalize: %s", r.stderr)
		}
		return nil
	})
	if got := u.status().Version; got != metadata.ProgramVersion {
		t.Fatalf("the format version is %d after finalize, want %d", got, metadata.ProgramVersion)
	}
	u.store("finalized", 1, 2)
	wide.putWide(u.connect(1))
	if releasedFormat < metadata.ProgramVersion {
		u.checkSQLRuns(1)
		u.nodes[2].waitForJournal()
		u.nodes[2].kill() // Its newest records are only in the journal.
		u.checkReleaseIsRejected(2)
		u.nodes[2].start(current)
		u.load.waitForProgress(0, 1, 2)
	}

	u.step("check the load")
	u.load.stop()
	for i := range u.nodes {
		u.load.readAll(u.connect(i))
	}
	check(t, u.load.checker.Check().Err())
	t.Logf("puts: %+v", u.load.checker.Counts())
	u.checkDatasets(2)
	for name := range wide.records {
		wide.checkRecords(u.connect(2), name)
	}
	for _, data := range flushed {
		data.waitAllDelivered(u.connect(0))
	}
	for _, n := range u.nodes {
		n.stop()
	}
	if releasedFormat < metadata.ProgramVersion {
		u.checkReleaseIsRejected(0)
	}
	for _, n := range u.nodes {
		mustRun(t, current, "inspect", n.dir)
	}
}

// upgrade is the state of TestRollingUpgrade.
type upgrade struct {
	*cluster
	t        *testing.T
	site     site
	load     *load
	datasets []*dataset
	started  time.Time
}

func (u *upgrade) step(format string, args ...any) {
	u.t.Helper()
	u.t.Logf("%5.1f s: %s", time.Since(u.started).Seconds(), fmt.Sprintf(format, args...))
}

// replace restarts a node with another binary. The load must make progress both
// while the node is down and after it has returned.
func (u *upgrade) replace(node int, binary string) {
	u.t.Helper()
	u.step("restart node %d with %s", node, filepath.Base(binary))
	u.nodes[node].stop()
	u.load.waitForProgress((node+1)%3, (node+2)%3)
	u.nodes[node].start(binary)
	u.load.waitForProgress(0, 1, 2)
}

// store makes one node the metadata leader, and stores a dataset through another
// node, which has to forward every control-plane call. Both must then describe the
// dataset alike. The cluster spreads the leaders of data groups over all nodes.
func (u *upgrade) store(name string, leader, via int) (*dataset, document) {
	u.t.Helper()
	u.step("store dataset %q through node %d while node %d leads", name, via, leader)
	u.lead(metadataGroup, leader)
	data := populate(u.connect(via), name)
	u.datasets = append(u.datasets, data)
	u.step("compare the two nodes' views")
	older, newer := u.connect(leader), u.connect(via)
	if newer.node.binary == releasedBinary(u.t) {
		older, newer = newer, older
	}
	seen := data.observe(older)
	diffDocuments(seen, data.observe(newer)).wantNone(u.t)
	data.checkKeys(older)
	data.checkKeys(newer)
	return data, seen
}

// exerciseMixed uses a cluster in which leader and via run different binaries and
// each lead a data group. Via stores a dataset, takes a backup, continues the work on
// the previous dataset, and has one of its replicas rebuilt by the leader.
func (u *upgrade) exerciseMixed(name string, leader, via int) {
	u.t.Helper()
	previous := u.datasets[len(u.datasets)-1]
	u.dataGroupLedBy(leader)
	u.dataGroupLedBy(via)
	data, want := u.store(name, leader, via)
	s := u.connect(via)

	u.step("back up through node %d", via)
	backup := u.t.TempDir()
	mustRun(u.t, s.node.binary, "backup", backup, "--endpoint", s.node.grpc)
	u.step("restore the backup")
	restored := restore(u.t, backup, u.site)
	diffDocuments(want, data.observe(restored)).wantNone(u.t)
	restored.node.stop()

	u.step("resume dataset %q through node %d", previous.name, via)
	previous.resume(s)

	u.step("rebuild a replica on node %d", via)
	group := u.dataGroupLedBy(leader)
	mustRun(u.t, s.node.binary, "cluster", "rebuild", fmt.Sprint(group), u.ids[via], "--endpoint", s.node.grpc)
	u.lead(group, via)
	u.load.readAll(s)
	u.load.waitForProgress(0, 1, 2)
}

// checkDatasets checks every dataset through one node.
func (u *upgrade) checkDatasets(node int) {
	u.t.Helper()
	u.step("check all datasets on node %d", node)
	s := u.connect(node)
	for _, data := range u.datasets {
		data.observe(s)
		data.checkKeys(s)
	}
}

// checkFinalizeIsRejected checks that neither a current nor a released leader
// raises the format version while the node old runs the release.
func (u *upgrade) checkFinalizeIsRejected(upgraded, old int) {
	u.t.Helper()
	u.step("try to finalize")
	for _, leader := range []int{upgraded, old} {
		u.lead(metadataGroup, leader)
		r := run(u.t, currentBinary(u.t), "cluster", "finalize", "--format-version", fmt.Sprint(metadata.ProgramVersion), "--endpoint", u.nodes[upgraded].grpc)
		if r.code == 0 || !strings.Contains(r.stderr, u.ids[old]) {
			u.t.Fatalf("finalize under leader %d must fail and name node %s; it exited with code %d: %s", leader, u.ids[old], r.code, r.stderr)
		}
	}
}

// checkReleaseIsRejected starts the released binary on a stopped node of a finalized
// cluster. It must reject the store, whose journal it would ignore, and change no file.
func (u *upgrade) checkReleaseIsRejected(node int) {
	u.t.Helper()
	u.step("start the release on node %d", node)
	n := u.nodes[node]
	before := n.fileHashes()
	n.launch(releasedBinary(u.t))
	code := n.wait()
	if log := n.log(); code == 0 || !strings.Contains(log, "a newer program has written the store: run a newer one") {
		u.t.Fatalf("the release must reject the store; it exited with code %d:\n%s", code, log)
	}
	if !maps.Equal(before, n.fileHashes()) {
		u.t.Fatal("the release changed the data directory")
	}
}
