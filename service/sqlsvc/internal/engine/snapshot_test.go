package engine

import (
	"errors"
	"math"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/state"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// filledStages returns a session for each stage, with rows in its windows.
func filledStages(t testing.TB) (sessions []*session) {
	for n, stage := range stages {
		g := newGenerator(n)
		s := startStages(t, "SELECT STREAM "+g.expand(stage, []string{"A"}), Limits{StateBytes: 1 << 20})
		for _, line := range g.rows(origin, 14) {
			s.must(s.send("A" + line[1:]))
		}
		sessions = append(sessions, s)
	}
	return sessions
}

// checkRestore requires that a snapshot is either rejected or gives an instance that works.
func (s *session) checkRestore(t *testing.T, snapshot []byte) {
	i := s.program.New(s.limits)
	if i.Restore(snapshot) == nil {
		start := max(origin, i.graph.Now())
		for n := range int64(6) {
			_ = i.Push(0, inputRow(start+n*n*200, value.OfText("a"), value.OfInt(n%3), value.OfFloat(0.1)))
		}
		i.Snapshot(nil)
		_ = i.Advance(math.MaxInt64)
	}
	if bug, ok := errors.AsType[*PanicError](i.Err()); ok {
		t.Fatalf("snapshot %x: %v\n%s", snapshot, bug, bug.Stack)
	}
}

func FuzzRestore(f *testing.F) {
	sessions := filledStages(f)
	for n, s := range sessions {
		f.Add(uint8(n), s.instance.Snapshot(nil))
	}
	f.Fuzz(func(t *testing.T, stage uint8, snapshot []byte) {
		sessions[int(stage)%len(sessions)].checkRestore(t, snapshot)
	})
}

func TestCorruptSnapshots(t *testing.T) {
	for _, s := range filledStages(t) {
		snapshot := s.instance.Snapshot(nil)
		for n := range snapshot {
			if err := s.program.New(s.limits).Restore(snapshot[:n]); !errors.Is(err, state.ErrCorrupt) {
				t.Fatalf("restoring %d of %d bytes: %v", n, len(snapshot), err)
			}
			for _, mask := range testenv.Size([]byte{2}, []byte{1, 2, 3, 4, 8, 16, 32, 64, 128, 255}) {
				snapshot[n] ^= mask
				s.checkRestore(t, snapshot)
				snapshot[n] ^= mask
			}
		}
	}
}

func TestSnapshotOfLaterVersion(t *testing.T) {
	err := started(t, "S (V INTEGER)", "", Limits{}).instance.Restore([]byte{2, 0, 0})
	if err == nil || !strings.Contains(err.Error(), "has version 2") {
		t.Errorf("got %v", err)
	}
}
