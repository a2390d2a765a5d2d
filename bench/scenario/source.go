package scenario

import (
	"math/rand/v2"

	"github.com/runnel-io/runnel/bench/load"
)

// prepare returns Config.Source's records, or else random ones. If random records are stamped, they
// carry the time at which their put was due.
func (r *Run) prepare(stamped bool) load.Source {
	if r.cfg.Source != nil {
		return r.cfg.Source(r.cfg.Callers, r.cfg.Batch)
	}
	r.say("generating records")
	return load.Prepare(r.cfg.Callers, r.cfg.Batch, r.cfg.Keys, r.cfg.Sizes, stamped, rand.Uint64())
}

// fillSource returns the source that fills a stream before it is read.
func (r *Run) fillSource(callers, batch int) load.Source {
	if r.cfg.Source != nil {
		return r.cfg.Source(callers, batch)
	}
	return load.Prepare(callers, batch, r.cfg.Keys, r.cfg.Sizes, false, rand.Uint64())
}
