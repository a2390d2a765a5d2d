package config

import (
	"fmt"
	"time"
)

func scrubSetting(p *time.Duration) Setting {
	return Setting{
		Name: "scrub-period", Default: "7d", Parse: scrubPeriod(p),
		Usage: "`DURATION` in which the node reads all of its data to find and repair damage, 1m to 365d; off disables the scrubber",
	}
}

// scrubPeriod parses "off" as a negative period. It accepts "false" too, which is what YAML makes of an unquoted off.
func scrubPeriod(p *time.Duration) func(string) error {
	return func(text string) error {
		if text == "off" || text == "false" {
			*p = -1
			return nil
		}
		if err := Duration(p, time.Minute, 365*24*time.Hour)(text); err != nil {
			return fmt.Errorf("%w; to disable the scrubber, write off", err)
		}
		return nil
	}
}
