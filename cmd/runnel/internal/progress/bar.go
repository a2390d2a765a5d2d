// Package progress shows how far a command has come, or why it is stalled.
package progress

import (
	"io"
	"os"
	"sync"
	"time"

	"github.com/schollz/progressbar/v3"
	"golang.org/x/term"

	"github.com/runnel-io/runnel/internal/lib/termsafe"
)

// Bar is a progress bar. It draws only on a terminal.
type Bar struct{ bar *progressbar.ProgressBar }

// NewBar returns a Bar. A total of -1 means that it is unknown.
func NewBar(w io.Writer, total int64, what string, bytes bool) *Bar {
	if !Terminal(w) {
		return &Bar{}
	}
	return &Bar{progressbar.NewOptions64(total,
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

// Set sets the amount of work that is done.
func (p *Bar) Set(done int64) {
	if p.bar != nil {
		_ = p.bar.Set64(done) // a bar that cannot be drawn is no reason to stop
	}
}

// Describe replaces the label.
func (p *Bar) Describe(what string) {
	if p.bar != nil {
		p.bar.Describe(termsafe.Line(what))
	}
}

// Total sets the total amount of work.
func (p *Bar) Total(n int64) {
	if p.bar != nil {
		p.bar.ChangeMax64(n)
	}
}

// Finish takes the bar away. It may be called again.
func (p *Bar) Finish() {
	if p.bar != nil {
		_ = p.bar.Finish()
		p.bar = nil
	}
}

// Spin keeps a bar without a total turning until the returned function is called.
func (p *Bar) Spin() (stop func()) {
	if p.bar == nil {
		return func() {}
	}
	return Every(100*time.Millisecond, func() { _ = p.bar.Add(1) })
}

// Every calls draw from another goroutine at each interval. stop waits for a call that is running.
func Every(interval time.Duration, draw func()) (stop func()) {
	done := make(chan struct{})
	var drawing sync.WaitGroup
	drawing.Go(func() {
		t := time.NewTicker(interval)
		defer t.Stop()
		for {
			select {
			case <-t.C:
				draw()
			case <-done:
				return
			}
		}
	})
	return func() { close(done); drawing.Wait() }
}

// Terminal reports whether w is a terminal.
func Terminal(w any) bool {
	if _, escaping := w.(*termsafe.Writer); escaping {
		return true
	}
	f, ok := w.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}
