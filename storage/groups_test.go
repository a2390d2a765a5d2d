package storage

import (
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/storage/key"
)

// TestLogsAreNotWrittenAgainAndAgain: each flush adds to the ends of three logs. A table with all three
// would have the logs between them merged with it, however long they are: here ten times what was put.
func TestLogsAreNotWrittenAgainAndAgain(t *testing.T) {
	testenv.SlowUnderRace(t)
	onBothLogs(t, testLogsAreNotWrittenAgainAndAgain)
}

func testLogsAreNotWrittenAgainAndAgain(t *testing.T, open opener) {
	s := open(t, Config{Dir: "data", FS: NewCrashableMem()})
	header, put := make([]byte, 1<<10), 0
	for index := uint64(1); index <= 2000; index++ {
		for g := range uint32(3) {
			set(t, s, false, string(key.Log(g+1, index)), string(header))
			put += len(header)
		}
		if index%50 == 0 {
			set(t, s, false, string(key.GroupState(1, "applied")), "x") // as there is always something to merge
			if err := s.Flush(); err != nil {
				t.Fatal(err)
			}
			for dbOf(s).Metrics().Compact.NumInProgress > 0 {
				time.Sleep(time.Millisecond)
			}
		}
	}
	if compacted := s.Metrics().CompactedBytes; compacted > uint64(2*put) {
		t.Errorf("compactions wrote %d bytes for %d that were put", compacted, put)
	}
	mustClose(t, s)
}
