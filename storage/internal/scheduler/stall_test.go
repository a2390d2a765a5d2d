package scheduler

import (
	"math"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

func TestStallLimitReturnsAfterTheLastFailure(t *testing.T) {
	db, err := pebble.Open("", &pebble.Options{FS: vfs.NewMem(), L0StopWritesThreshold: 32})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	var l stallLimit
	l.lift(db)
	l.lift(db)
	for _, want := range []int{math.MaxInt, 32, 32} {
		if l.restoreIfDue(db); optionsOf(db).L0StopWritesThreshold != want {
			t.Errorf("the limit is %d, want %d", optionsOf(db).L0StopWritesThreshold, want)
		}
		l.liftedAt = l.liftedAt.Add(-liftFor)
	}
}
