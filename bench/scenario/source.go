package scenario

import (
	"math/rand/v2"
	"time"

	"github.com/runnel-io/runnel/bench/load"
)

// prepare returns the source of a load. Stamped records carry the time at which their put was due.
func (r *Run) prepare(stamped bool) *load.Prepared {
	r.say("generating records")
	return load.Prepare(r.cfg.Callers, r.cfg.Batch, r.cfg.Keys, r.cfg.Sizes, stamped, rand.Uint64())
}

// fillSource returns the source that fills a stream before it is read.
func (r *Run) fillSource(callers, batch int) load.Source {
	return load.Prepare(callers, batch, r.cfg.Keys, r.cfg.Sizes, false, rand.Uint64())
}

// dueTime returns the time at which the put of a record was due, or false if the record has no stamp.
func (r *Run) dueTime(data []byte) (time.Time, bool) { return load.StampOf(data) }
