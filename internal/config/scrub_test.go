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

func TestTierRates(t *testing.T) {
	var defaults Dev
	if err := defaults.Settings().Load(Sources{Lookup: func(string) (string, bool) { return "", false }}); err != nil ||
		defaults.ScrubTierRate != damage.DefaultScrubTierRate || defaults.VerifyTierRate != damage.DefaultVerifyTierRate {
		t.Errorf("the defaults are %d and %d: %v", defaults.ScrubTierRate, defaults.VerifyTierRate, err)
	}
	const invalid = 0
	for text, want := range map[string]int64{"2MiB": 2 << 20, "1kB": 1000, "off": -1, "false": -1, "0": invalid, "0.1kB": invalid, "5": invalid} {
		var rate int64
		if err := tierRate(&rate)(text); (err != nil) != (want == invalid) || err == nil && rate != want {
			t.Errorf("%q: got %d, %v; want %d", text, rate, err, want)
		}
	}
}
