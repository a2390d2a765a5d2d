package config

import (
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/core/damage"
)

func TestScrubPeriod(t *testing.T) {
	const invalid = 0
	for text, want := range map[string]time.Duration{
		"": damage.DefaultScrubPeriod, "1m": time.Minute, "30d": 720 * time.Hour, "off": -1, "false": -1,
		"0": invalid, "59s": invalid, "-1h": invalid, "366d": invalid, "weekly": invalid,
	} {
		var d Dev
		err := d.Settings().Load(Sources{Lookup: func(name string) (string, bool) { return text, text != "" && name == "RUNNEL_SCRUB_PERIOD" }})
		if (err != nil) != (want == invalid) || err == nil && d.ScrubPeriod != want {
			t.Errorf("%q: got %v, %v; want %v", text, d.ScrubPeriod, err, want)
		}
	}
}
