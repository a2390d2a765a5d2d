package top

import (
	"errors"
	"strings"
	"testing"
)

func TestLiveViewEscapesUntrustedText(t *testing.T) {
	var out strings.Builder
	screen := Screen{Out: &out, Size: func() (int, int) { return 200, 20 }}
	l := &live{screen: screen, by: ByUse, before: &Look{}, now: &Look{}, fault: errors.New("\x1b]0;title\a\nforged")}
	if err := l.draw(); err != nil {
		t.Fatal(err)
	}
	if got := out.String(); !strings.HasPrefix(got, home) || !strings.Contains(got, `\x1b]0;title\x07\nforged`) {
		t.Errorf("drew %q", got)
	}
}
