package config

import (
	"fmt"
	"time"
)

func (d *Node) addScrub(s *Settings) {
	s.Add(Setting{
		Name: "scrub-period", Default: "7d", Parse: scrubPeriod(&d.ScrubPeriod),
		Usage: "`DURATION` in which the node reads all of its data to find and repair damage, 1m to 365d; off disables the scrubber",
	})
	s.Add(Setting{
		Name: "scrub-tier-rate", Default: "256KiB", Parse: tierRate(&d.ScrubTierRate),
		Usage: "`SIZE` per second at which the scrubber downloads this node's share of the tiered objects to check their records; off checks only their indexes",
	})
	s.Add(Setting{
		Name: "verify-tier-rate", Default: "64MiB", Parse: tierRate(&d.VerifyTierRate),
		Usage: "`SIZE` per second at which \"runnel cluster verify\" downloads this node's share of the tiered objects; off checks only their indexes",
	})
}

// tierRate parses "off" as a negative rate, and accepts "false" as scrubPeriod does.
func tierRate(p *int64) func(string) error {
	return func(text string) error {
		if text == "off" || text == "false" {
			*p = -1
			return nil
		}
		if err := ByteSize(p)(text); err != nil {
			return err
		}
		if *p < 1000 {
			return fmt.Errorf("%q is less than 1kB per second; to download no records, write off", text)
		}
		return nil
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
