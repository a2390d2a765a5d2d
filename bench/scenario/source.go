package scenario

import (
	"math/rand/v2"

	"github.com/runnel-io/runnel/bench/load"
)

// source is the source of a load. Each visits the batches that exist before the load begins.
type source interface {
	load.Source
	Each(func(*load.Batch))
}

// prepare returns Config.Source's records, or else random ones. If random records are stamped, they
// carry the time at which their put was due.
func (r *Run) prepare(stamped bool) source {
	if r.cfg.Source != nil {
		return generated{r.cfg.Source(r.cfg.Callers, r.cfg.Batch)}
	}
	r.say("generating records")
	return load.Prepare(r.cfg.Callers, r.cfg.Batch, r.cfg.Keys, r.cfg.Sizes, stamped, rand.Uint64())
}

// generated is a source that makes its batches during the load.
type generated struct{ load.Source }

func (generated) Each(func(*load.Batch)) {}

// fillSource returns the source that fills a stream before it is read.
func (r *Run) fillSource(callers, batch int) load.Source {
	if r.cfg.Source != nil {
		return r.cfg.Source(callers, batch)
	}
	return load.Prepare(callers, batch, r.cfg.Keys, r.cfg.Sizes, false, rand.Uint64())
}
