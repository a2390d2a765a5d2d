//go:build release

package release

import (
	"fmt"
	"maps"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/test/internal/workload"
)

// TestRollingUpgrade upgrades a released cluster one node at a time, rolls it back, and upgrades it
// again, all under checked load. It then finalizes the upgrade. If that raises the format version,
// the released binary must refuse to run; otherwise it must still work.
func TestRollingUpgrade(t *testing.T) {
	forEachRelease(t, func(t *testing.T, r release) { testRollingUpgrade(t, r, currentProgram(t)) })
}

// TestRollingUpgradeToNextFormat upgrades the last release to a binary that claims one more format
// version than the working tree has. That exercises the release's rejection of newer formats even
// while the working tree has none.
func TestRollingUpgradeToNextFormat(t *testing.T) {
	lastRelease.skipIfShort(t)
	if testenv.Size(true, false) {
		t.Skip("compiles the server again; set RUNNEL_FULL=1")
	}
	next, err := testenv.Binary(t.TempDir(), "runnel_next") // before any parallel test has started a node
	check(t, err)
	t.Parallel()
	testRollingUpgrade(t, lastRelease, processes.Program{Binary: next})
}

func testRollingUpgrade(t *testing.T, r release, current processes.Program) {
	released, newest := r.program(t), newestFormatOf(t, current)
	u := &upgrade{t: t, release: r, current: current, site: newSite(t, r), started: time.Now()}
	var flags []string
	if r.hasServices() {
		flags = evictAtOnce
	}
	u.cluster = startCluster(t, released, u.site, flags...)
	u.admin = u.nodes[0].createAdminKey()
	if got := u.status().Version; got != r.format {
		t.Fatalf("a new cluster of the release has format version %d, want %d", got, r.format)
	}
	records := newDataset("records")
	if r.hasServices() {
		u.fillTier(records)
	}
	u.load = u.startLoad()
	u.store("released", 0, 1)
	records.createWideStreams(u.connect(0))
	records.createMixedStream(u.connect(0))
	records.createEventStream(u.connect(0))

	u.replace(0, current)
	u.exerciseMixed("minority", 0, 1)
	records.putWide(u.connect(0))
	records.putEvents(u.connect(0))
	u.replace(1, current)
	if r.format < newest {
		u.checkFinalizeIsRejected(newest, 0, 2)
	}
	if !r.hasServices() {
		u.checkSQLAwaitsFinalize(0, 2)
	}
	if r.format < videoFormat {
		u.checkVideoAwaitsFinalize(0)
	}
	u.replace(2, current)
	u.store("current", 2, 0)

	u.replace(2, released)
	u.replace(1, released)
	u.replace(0, released)
	u.continueServices(1)
	u.checkDatasets(1)
	records.checkAllRecords(u.connect(1))
	flushed := u.datasets // The next three restarts deliver what these have pending.
	for _, data := range flushed {
		data.shortenBuffers(u.connect(0))
	}

	u.replace(0, current)
	u.replace(1, current)
	u.exerciseMixed("majority", 2, 1)
	u.replace(2, current)
	if got := u.status().Version; got != r.format {
		t.Fatalf("the format version changed from %d to %d without finalize", r.format, got)
	}
	if !r.compresses() {
		u.checkNothingIsCompressed(records)
	}
	u.checkNewBlockForms(records, r.format >= vectorFormat)

	u.step("finalize")
	// The leader may not have heard from the last node yet.
	testenv.EventuallyNoError(t, "finalize succeeds", func() error { return u.nodes[0].CLI().Run(t, "cluster", "finalize").Err() })
	if got := u.status().Version; got != newest {
		t.Fatalf("the format version is %d after finalize, want %d", got, newest)
	}
	u.store("finalized", 1, 2)
	records.putWide(u.connect(1))
	u.putEveryForm(records)
	u.checkNewBlockForms(records, true)
	u.recordVideo()
	if !r.hasServices() {
		u.checkSQLRuns(1)
	}
	if r.format < newest {
		u.nodes[2].waitForStoreUpgrade()
	}
	u.nodes[2].waitForSavedMetrics()
	u.nodes[2].Kill() // Its newest records are only in the journal.
	if r.format < newest {
		u.checkReleaseIsRejected(2)
		u.nodes[2].start(current)
	} else {
		u.step("start the release on node 2")
		u.nodes[2].start(released)
	}
	u.load.waitForProgress(0, 1, 2)

	u.step("check the load")
	u.load.stop()
	for i := range u.nodes {
		u.load.readAll(u.connect(i))
	}
	check(t, u.load.checker.Check().Err())
	t.Logf("puts: %+v", u.load.checker.Counts())
	u.checkDatasets(2)
	u.checkVideo(2)
	records.checkAllRecords(u.connect(2))
	u.checkReleasedClient(records)
	for _, data := range flushed {
		data.waitAllDelivered(u.connect(0))
	}
	u.finishEvents(0)
	for _, n := range u.nodes {
		n.Stop()
	}
	if r.format < newest {
		u.checkReleaseIsRejected(0)
	}
	for _, n := range u.nodes {
		current.MustRun(t, "inspect", n.Dir)
	}
}

// upgrade is the state of testRollingUpgrade.
type upgrade struct {
	*cluster
	t        *testing.T
	release  release
	current  processes.Program
	site     site
	load     *load
	datasets []*dataset
	started  time.Time
}

func (u *upgrade) step(format string, args ...any) {
	u.t.Helper()
	u.t.Logf("%5.1f s: %s", time.Since(u.started).Seconds(), fmt.Sprintf(format, args...))
}

// newestFormatOf returns the format version with which a binary bootstraps a cluster. The binary may
// have been built with other tags than the test.
func newestFormatOf(t *testing.T, p processes.Program) uint32 {
	t.Helper()
	n := newNode(t, site{}, "server", "--bootstrap-expect", "1")
	n.start(p)
	status, err := n.connect(client.NewKey{}).ClusterStatus(t.Context())
	check(t, err)
	n.Stop()
	return status.Version
}

// replace restarts a node with another binary. The load must make progress both
// while the node is down and after it has returned.
func (u *upgrade) replace(node int, p processes.Program) {
	u.t.Helper()
	u.step("restart node %d; it is upgraded: %t", node, p.Binary == u.current.Binary)
	u.nodes[node].Stop()
	u.load.waitForProgress((node+1)%3, (node+2)%3)
	u.nodes[node].start(p)
	u.load.waitForProgress(0, 1, 2)
}

// fillTier stores records in the tier, first with the release alone and then in a mixed cluster. It
// ends with the release on all nodes, which keep further records on their disks.
func (u *upgrade) fillTier(data *dataset) {
	u.t.Helper()
	u.step("move records to the tier")
	data.createTieredStream(u.connect(0), u.nodes...)
	u.nodes[0].Stop()
	u.nodes[0].start(u.current)
	u.dataGroupLedBy(0)
	data.putTiered(u.connect(0), u.nodes...)
	for _, n := range u.nodes {
		n.Stop()
		n.Args = append(n.Args, evictLater...)
		n.start(u.release.program(u.t))
	}
}

// store makes one node the metadata leader, and stores a dataset through another node, which has to
// forward every control-plane call. It also writes a round of the services. Both nodes must then
// describe all that alike. The cluster spreads the leaders of data groups over all nodes.
func (u *upgrade) store(name string, leader, via int) (*dataset, document) {
	u.t.Helper()
	u.step("store dataset %q through node %d while node %d leads", name, via, leader)
	u.lead(metadataGroup, leader)
	data := newDataset(name)
	data.Format = u.release.format
	data.populateStreams(u.connect(via))
	u.datasets = append(u.datasets, data)
	u.continueServices(via)
	u.step("compare the two nodes' views")
	older, newer := u.connect(leader), u.connect(via)
	if newer.node.runsRelease() {
		older, newer = newer, older
	}
	seen := u.observe(data, older)
	diffDocuments(seen, u.observe(data, newer)).wantNone(u.t)
	data.checkKeys(older)
	data.checkKeys(newer)
	return data, seen
}

// continueServices writes a round of the services, if the release has them. They belong to the first
// dataset, so that their open work passes through every stage of the upgrade.
func (u *upgrade) continueServices(via int) {
	u.t.Helper()
	if u.release.hasServices() {
		u.step("write to the services through node %d", via)
		u.datasets[0].writeRound(u.connect(via))
	}
}

// observe observes a dataset and the services.
func (u *upgrade) observe(data *dataset, s *session) document {
	u.t.Helper()
	seen := data.observe(s)
	if data != u.datasets[0] {
		u.datasets[0].observeServices(s, seen)
	}
	return seen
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
	backup := s.node.backUp()
	u.step("restore the backup")
	restored := restore(u.t, u.current, backup, u.site)
	diffDocuments(want.inBackups(), u.observe(data, restored)).wantNone(u.t)
	restored.node.Stop()

	if u.release.hasServices() {
		u.step("pause delivery through nodes of both versions")
		for _, through := range []*session{u.connect(leader), s} {
			check(u.t, through.PauseDelivery(through.ctx, previous.prompt()))
			check(u.t, through.ResumeDelivery(through.ctx, previous.prompt()))
		}
	}

	if u.release.movesShards() {
		u.step("move shards through node %d", via)
		workload.MoveShards(u.t, s.node.connect(client.NewKey{}).Client, s.Client, leader, previous.consumed())
	}

	u.step("resume dataset %q through node %d", previous.Name, via)
	previous.resume(s)

	u.step("rebuild a replica on node %d", via)
	group := u.dataGroupLedBy(leader)
	s.node.CLI().MustRun(u.t, "cluster", "rebuild", fmt.Sprint(group), u.ids[via])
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
func (u *upgrade) checkFinalizeIsRejected(version uint32, upgraded, old int) {
	u.t.Helper()
	u.step("try to finalize")
	for _, leader := range []int{upgraded, old} {
		u.lead(metadataGroup, leader)
		r := u.nodes[upgraded].CLI().Run(u.t, "cluster", "finalize", "--format-version", fmt.Sprint(version))
		if r.Code == 0 || !strings.Contains(r.Stderr, u.ids[old]) {
			u.t.Fatalf("finalize under leader %d must fail and name node %s; it exited with code %d: %s", leader, u.ids[old], r.Code, r.Stderr)
		}
	}
}

// storeIsNewer matches the error with which the first or a later release rejects a store.
var storeIsNewer = regexp.MustCompile("a newer program has written the store: run a newer one|the store was written by a newer version of Runnel")

// checkReleaseIsRejected starts the released binary on a stopped node of a finalized
// cluster. It must reject the store and change no file.
func (u *upgrade) checkReleaseIsRejected(node int) {
	u.t.Helper()
	u.step("start the release on node %d", node)
	n := u.nodes[node]
	before := n.fileHashes()
	n.Program = u.release.program(u.t)
	n.Launch()
	code := n.Wait()
	if log := n.Log(); code == 0 || !storeIsNewer.MatchString(log) {
		u.t.Fatalf("the release must reject the store; it exited with code %d:\n%s", code, log)
	}
	if !maps.Equal(before, n.fileHashes()) {
		u.t.Fatal("the release changed the data directory")
	}
}
