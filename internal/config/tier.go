package config

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// Tier holds the settings of tiered storage.
type Tier struct {
	To         string        // directory or URL; "" turns tiering off
	LocalBytes int64         // 0 means no limit
	LocalAge   time.Duration // 0 means no limit
}

const defaultTierLocalAge = 24 * time.Hour

func (t *Tier) add(s *Settings) {
	s.Add(Setting{
		Name: "tier-to", Usage: "`PLACE` to which older records are moved, the same on every node: a shared directory, s3://BUCKET/PREFIX?region=NAME&endpoint=URL, gs://BUCKET/PREFIX or azblob://CONTAINER/PREFIX?account=NAME (default: all records stay on local disk)",
		Default: "", Parse: optional(&t.To),
	})
	s.Add(Setting{
		Name: "tier-local-age", Usage: "with --tier-to, remove uploaded records from local disk when they are older than `DURATION`; 0 for no age limit",
		Default: Short(defaultTierLocalAge), Parse: Duration(&t.LocalAge, 0, 365*24*time.Hour),
	})
	s.Add(Setting{
		Name: "tier-local-size", Usage: "with --tier-to, remove the oldest uploaded records from local disk when a node holds more than `SIZE` of records, e.g. 200GiB; 0 for no size limit",
		Default: "0", Parse: ByteSize(&t.LocalBytes),
	})
	s.Check(func() error {
		switch {
		case t.To == "" && (t.LocalBytes != 0 || t.LocalAge != 0 && t.LocalAge != defaultTierLocalAge):
			return errors.New("--tier-local-age and --tier-local-size require --tier-to")
		case t.LocalBytes != 0 && t.LocalBytes < 1<<20:
			return errors.New("--tier-local-size must be at least 1MiB, or 0 for no size limit")
		case t.LocalAge != 0 && t.LocalAge < time.Second:
			return errors.New("--tier-local-age must be at least 1s, or 0 for no age limit")
		}
		return nil
	})
}

// Dir returns the directory that To names, or "" if it names none.
func (t *Tier) Dir() string {
	if dir := strings.TrimPrefix(t.To, "file://"); !strings.Contains(dir, "://") {
		return dir
	}
	return ""
}

var (
	sizePattern = regexp.MustCompile(`^([0-9]{1,6}(?:\.[0-9]+)?) ?([kmgt]i?)b?$`)
	sizeUnits   = map[string]float64{"k": 1e3, "m": 1e6, "g": 1e9, "t": 1e12, "ki": 1 << 10, "mi": 1 << 20, "gi": 1 << 30, "ti": 1 << 40}
)

// ByteSize takes 0 or a size with a unit. A bare number is rejected, because other settings count MiB.
func ByteSize(p *int64) func(string) error {
	return func(text string) error {
		if text == "0" {
			*p = 0
			return nil
		}
		m := sizePattern.FindStringSubmatch(strings.ToLower(text))
		if m == nil {
			return fmt.Errorf("%q is not a size: write up to six digits and a unit, for example 500MiB, 200GiB or 1.5TB", text)
		}
		n, err := strconv.ParseFloat(m[1], 64)
		*p = int64(n * sizeUnits[m[2]])
		return err
	}
}
