package config

import (
	"strings"

	"github.com/runnel-io/runnel/internal/lib/origin"
)

// origins parses a comma-separated list of web origins.
func origins(p *[]string) func(string) error {
	return func(text string) error {
		*p = nil
		for entry := range strings.SplitSeq(text, ",") {
			if entry = strings.TrimSpace(entry); entry == "" {
				continue
			}
			if err := origin.Check(entry); err != nil {
				return err
			}
			*p = append(*p, entry)
		}
		return nil
	}
}
