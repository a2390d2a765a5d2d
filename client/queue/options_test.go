package queue

import (
	"bytes"
	"errors"
	"log"
	"strings"
	"testing"
	"time"
)

func TestDefaultBackoff(t *testing.T) {
	cfg, err := newConfig("q", nil)
	if err != nil {
		t.Fatal(err)
	}
	for receives, longest := range map[int]time.Duration{1: 2 * time.Second, 2: 4 * time.Second, 5: 32 * time.Second, 1000: 5 * time.Minute} {
		delays := map[time.Duration]bool{}
		for range 100 {
			d := backoff(cfg.base, cfg.most, receives)
			if delays[d] = true; d < longest/2 || d > longest {
				t.Fatalf("the delay after %d receives is %v, want %v to %v", receives, d, longest/2, longest)
			}
		}
		if len(delays) == 1 {
			t.Errorf("the delay after %d receives has no jitter", receives)
		}
	}
	if got := hide(1001 * time.Millisecond).seconds; got != 2 {
		t.Errorf("1.001 s is rounded to %d s", got)
	}
}

func TestErrorsAreLoggedByDefault(t *testing.T) {
	var logged bytes.Buffer
	defer log.SetOutput(log.Writer())
	log.SetOutput(&logged)
	cfg, _ := newConfig("billing", nil)
	cfg.onError(errors.New("failed"))
	if !strings.Contains(logged.String(), "WARN queue worker error queue=billing error=failed") {
		t.Errorf("logged %q", &logged)
	}
}
