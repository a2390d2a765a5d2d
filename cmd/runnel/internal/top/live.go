package top

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/runnel-io/runnel/internal/lib/termsafe"
)

// Screen is a terminal that sends every key as it is pressed.
type Screen struct {
	Out  io.Writer
	Size func() (width, height int) // 0 if it does not tell
	Keys <-chan byte
}

// What a terminal is told: another page and no cursor, and back.
const (
	enter = "\x1b[?1049h\x1b[?25l"
	leave = "\x1b[?25h\x1b[?1049l"
	home  = "\x1b[H"
	rest  = "\x1b[K" // of the line is cleared
	below = "\x1b[J" // everything is cleared
)

const ctrlC = 3

// live is what a terminal shows.
type live struct {
	screen      Screen
	by          Order
	before, now *Look
	fault       error // of the last look
}

// Live shows on a terminal what take sees, every so often, until q or Ctrl-C is pressed
// or ctx ends. If the first look fails, that is its error; later ones are shown.
func Live(ctx context.Context, s Screen, every time.Duration, by Order, take func(context.Context) (Look, error)) error {
	first, err := take(ctx)
	if err != nil {
		return err
	}
	looking, cancel := context.WithCancel(ctx)
	looks := make(chan func(*live))
	var eyes sync.WaitGroup
	eyes.Go(func() { repeat(looking, every, take, looks) })
	defer eyes.Wait()
	defer cancel()

	if _, err := io.WriteString(s.Out, enter); err != nil {
		return fmt.Errorf("write to the terminal: %w", err)
	}
	defer func() { _, _ = io.WriteString(s.Out, leave) }() // the terminal may be gone
	l := &live{screen: s, by: by, before: &first, now: &first}
	for {
		if err := l.draw(); err != nil {
			return fmt.Errorf("write to the terminal: %w", err)
		}
		select {
		case see := <-looks:
			see(l)
		case key, open := <-l.screen.Keys:
			switch {
			case !open:
				l.screen.Keys = nil // nobody is there to press one; a signal ends it
			case key == 'q' || key == 'Q' || key == ctrlC:
				return nil
			case key == 's':
				l.by = Orders[(slices.Index(Orders, l.by)+1)%len(Orders)]
			}
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// repeat looks until ctx ends.
func repeat(ctx context.Context, every time.Duration, take func(context.Context) (Look, error), to chan<- func(*live)) {
	t := time.NewTicker(every)
	defer t.Stop()
	for {
		select {
		case <-t.C:
		case <-ctx.Done():
			return
		}
		next, err := take(ctx)
		see := func(l *live) {
			if l.fault = err; err == nil {
				l.before, l.now = l.now, &next
			}
		}
		select {
		case to <- see:
		case <-ctx.Done():
			return
		}
	}
}

func (l *live) draw() error {
	width, height := l.screen.Size()
	v := Between(l.before, l.now, l.by)
	foot := fmt.Sprintf("q: quit   s: change sort order (%s)", l.by)
	if l.fault != nil {
		foot = "NO RESPONSE, showing data from " + l.now.At.Format(time.TimeOnly) + ": " + l.fault.Error()
	}
	lines := append(v.Lines(width, max(0, height-2)), "", foot)
	for i, line := range lines {
		lines[i] = clip(termsafe.Line(line), width) // group names and errors are untrusted
	}
	// Nothing ends with a line break after the last line: the terminal would scroll.
	text := home + strings.Join(lines, rest+"\r\n") + rest + below
	_, err := io.WriteString(l.screen.Out, text)
	return err
}
