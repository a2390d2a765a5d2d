package damage

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
)

// crashLoss is what has happened to a member's disk at its last crash, and since.
type crashLoss struct {
	staleGroups []string // those whose watermarks the crash set back, as alarms name them
	logDamaged  bool     // whether a write-ahead log has been damaged
}

// staleWatermarks returns the groups whose watermarks differ from those on the disk before a crash.
func (m *member) staleWatermarks(before *storage.MemFS) (groups []string) {
	content := func(disk *storage.MemFS, name string) []byte {
		f, err := disk.Open("data/store/" + name)
		if err != nil {
			return nil // The crash has lost the file.
		}
		defer f.Close()
		b, err := io.ReadAll(f)
		m.c.check(err)
		return b
	}
	names, err := before.List("data/store")
	m.c.check(err)
	for _, name := range names {
		var group uint32
		if _, err := fmt.Sscanf(name, "group-%d.watermark", &group); err != nil {
			continue
		}
		if !bytes.Equal(content(before, name), content(m.disk, name)) {
			groups = append(groups, alarmSubject(group))
		}
	}
	return groups
}

func alarmSubject(group uint32) string {
	if group == raftlog.MetadataGroup {
		return "the metadata group"
	}
	return fmt.Sprint("group ", group)
}

// checkRollbackAlarms fails the test if a replica that was damaged or set aside is reported as rolled back.
//
// The exception is a replica that has lost both the tail of its log and the watermark that would have shown that.
// Its disk is then just like an older copy, and only a peer can notice.
func (m *member) checkRollbackAlarms() {
	m.c.t.Helper()
	for _, alarm := range m.broker().Cluster().Health().Conditions() {
		if alarm.Kind == health.ReplicaRolledBack && (!m.loss.logDamaged || !slices.Contains(m.loss.staleGroups, alarm.Subject)) {
			m.c.t.Errorf("%s takes a repair of %s for a rollback", m.name, alarm.Subject)
		}
	}
}

func TestPeersNoticeALogTailThatWasLostWithItsWatermark(t *testing.T) {
	simulate(t, 3, rows, nil, func(c *cluster) {
		c.restart(nil)
		victim := c.others(c.leader())[0]
		c.put(300)
		time.Sleep(10 * time.Millisecond) // long enough to acknowledge, and too short to sync the watermark
		victim.kill(testenv.Rand(c.t), 0)
		logs := victim.files(".log")
		tail := logs[len(logs)-1]
		tail.at = len(tail.content) - 100
		victim.inflict(flip, tail)
		c.start(victim)
		c.verifyWhole()
		if !victim.reports(health.ReplicaRolledBack) {
			c.t.Error("the loss is not reported")
		}
		if missing, err := c.read(victim.broker()); err != nil || len(missing) > 0 {
			c.t.Errorf("a reader misses %d records: %v", len(missing), err)
		}
	})
}
