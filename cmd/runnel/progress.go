package main

import (
	"io"
	"time"

	"github.com/schollz/progressbar/v3"

	"github.com/runnel-io/runnel/internal/termsafe"
)

// progress shows on a terminal how far long work is; elsewhere it is silent.
// total -1 means that nobody knows how much there is.
type progress struct{ bar *progressbar.ProgressBar }

func newProgress(w io.Writer, total int64, what string, bytes bool) *progress {
	if !terminal(w) {
		return &progress{}
	}
	return &progress{progressbar.NewOptions64(total,
		progressbar.OptionSetWriter(termsafe.Unwrap(w)),
		progressbar.OptionSetDescription(termsafe.Line(what)),
		progressbar.OptionShowBytes(bytes),
		progressbar.OptionUseIECUnits(true),
		progressbar.OptionShowCount(),
		progressbar.OptionSetWidth(28),
		progressbar.OptionThrottle(100*time.Millisecond),
		progressbar.OptionClearOnFinish(),
		progressbar.OptionSetPredictTime(total > 0),
		progressbar.OptionSpinnerType(14),
	)}
}

func (p *progress) set(done int64) {
	if p.bar != nil {
		_ = p.bar.Set64(done) // a bar that cannot be drawn is no reason to stop
	}
}

func (p *progress) describe(what string) {
	if p.bar != nil {
		p.bar.Describe(termsafe.Line(what))
	}
}

func (p *progress) total(n int64) {
	if p.bar != nil {
		p.bar.ChangeMax64(n)
	}
}

// finish takes the bar away. It may be called again.
func (p *progress) finish() {
	if p.bar != nil {
		_ = p.bar.Finish()
		p.bar = nil
	}
}
