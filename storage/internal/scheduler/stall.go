package scheduler

import (
	"math"
	"reflect"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// liftFor outlasts the five minutes for which Pebble avoids a table that has failed a compaction.
const liftFor = 10 * time.Minute

// stallLimit controls the depth of level 0 at which Pebble pauses writes until a compaction succeeds. If a
// damaged table makes every compaction fail, the pause never ends, and it also blocks the table's repair.
//
// Pebble's mutex guards it.
type stallLimit struct {
	normal   int // 0 unless the limit is lifted
	liftedAt time.Time
}

func (l *stallLimit) lift(db pebble.DBForCompaction) {
	if o := optionsOf(db); l.normal == 0 {
		l.normal, o.L0StopWritesThreshold = o.L0StopWritesThreshold, math.MaxInt
	}
	l.liftedAt = time.Now()
}

func (l *stallLimit) restoreIfDue(db pebble.DBForCompaction) {
	if l.normal != 0 && time.Since(l.liftedAt) >= liftFor {
		optionsOf(db).L0StopWritesThreshold, l.normal = l.normal, 0
	}
}

// optionsOf returns an open database's copy of its options. Pebble has no call that changes the limit.
func optionsOf(db pebble.DBForCompaction) *pebble.Options {
	field := reflect.ValueOf(db).Elem().FieldByName("opts")
	return reflect.NewAt(field.Type().Elem(), field.UnsafePointer()).Interface().(*pebble.Options)
}
