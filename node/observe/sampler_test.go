package observe

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"
)

// byHand is a clock that a test moves.
type byHand struct {
	at  time.Time
	due []func()
}

func (b *byHand) clock() clock {
	return clock{now: func() time.Time { return b.at }, after: func(_ time.Duration, f func()) { b.due = append(b.due, f) }}
}

func (b *byHand) pass(d time.Duration) {
	b.at = b.at.Add(d)
	due := b.due
	b.due = nil
	for _, f := range due {
		f()
	}
}

func TestSampler(t *testing.T) {
	var out bytes.Buffer
	hand := &byHand{at: time.Unix(1e9, 0)}
	l := slog.New(newSampler(slog.NewTextHandler(&out, nil), hand.clock()))
	logged := func(text string) int { return strings.Count(out.String(), text) }
	for i := range 100 {
		l.With("part", i).Warn("refused", "call", i)
	}
	l.Warn("another")
	l.Error("refused")
	if n := logged("level=WARN msg=refused"); n != sampleFirst {
		t.Errorf("%d of 100 equal records are logged", n)
	}
	if logged("msg=another") != 1 || logged("level=ERROR msg=refused") != 1 {
		t.Errorf("others are missing:\n%s", out.String())
	}
	hand.pass(samplePeriod)
	if n := logged(fmt.Sprintf(`level=WARN msg="suppressed repeated log messages" message=refused records=%d`, 100-sampleFirst)); n != 1 || logged("suppressed") != 1 {
		t.Errorf("%d right reports of %d:\n%s", n, logged("suppressed"), out.String())
	}
	out.Reset()
	l.Warn("refused")
	hand.pass(samplePeriod)
	if logged("msg=refused") != 1 || logged("suppressed") != 0 {
		t.Errorf("the next second does not begin anew:\n%s", out.String())
	}
}

func TestSamplerIsBounded(t *testing.T) {
	var out bytes.Buffer
	hand := &byHand{}
	h := newSampler(slog.NewTextHandler(&out, nil), hand.clock()).(*sampler)
	l := slog.New(h)
	for i := range 2 * sampleKinds {
		l.Info(fmt.Sprint("message ", i))
	}
	if n := strings.Count(out.String(), "\n"); n != 2*sampleKinds || len(h.counts.now.seen) != sampleKinds {
		t.Errorf("%d records are logged, %d are counted", n, len(h.counts.now.seen))
	}
}
