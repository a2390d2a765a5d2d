package config

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Text takes any text that is not empty.
func Text(p *string) func(string) error {
	return func(text string) error {
		if text == "" {
			return errors.New("must not be empty")
		}
		*p = text
		return nil
	}
}

// Address takes host:port, the port as a number, 0 for any free one.
func Address(p *string) func(string) error {
	return func(text string) error {
		if strings.Contains(text, "://") {
			return fmt.Errorf("%q is a URL: write only host:port, without a scheme or path", text)
		}
		_, port, err := net.SplitHostPort(text)
		if err != nil {
			return fmt.Errorf("%q is not an address: write host:port, for example 127.0.0.1:7070", text)
		}
		if n, err := strconv.ParseUint(port, 10, 16); err != nil || (n == 0 && port != "0") {
			return fmt.Errorf("%q has no port between 0 and 65535", text)
		}
		*p = text
		return nil
	}
}

// Switch takes on or off.
func Switch(p *bool) func(string) error {
	return func(text string) error {
		switch strings.ToLower(text) {
		case "on", "true", "yes", "1":
			*p = true
		case "off", "false", "no", "0":
			*p = false
		default:
			return fmt.Errorf("%q is neither on nor off", text)
		}
		return nil
	}
}

// withDays matches a duration that starts with days.
var withDays = regexp.MustCompile(`^([0-9.]+)d([0-9].*)?$`)

// ParseDuration is time.ParseDuration with an optional leading number of days, as in 7d or 1d12h.
// A day is 24 hours.
func ParseDuration(text string) (time.Duration, error) {
	m := withDays.FindStringSubmatch(text)
	if m == nil {
		return time.ParseDuration(text)
	}
	hours, daysErr := time.ParseDuration(m[1] + "h")
	rest, restErr := time.ParseDuration(cmp.Or(m[2], "0"))
	if daysErr != nil || restErr != nil || hours > (math.MaxInt64-rest)/24 {
		return 0, fmt.Errorf("invalid duration %q", text)
	}
	return 24*hours + rest, nil
}

// Duration takes a duration from least to most; see ParseDuration.
func Duration(p *time.Duration, least, most time.Duration) func(string) error {
	return func(text string) error {
		d, err := ParseDuration(text)
		if err != nil {
			return fmt.Errorf("%q is not a duration: write for example 500ms, 30s, 24h or 7d", text)
		}
		if d < least || d > most {
			return fmt.Errorf("%s is not between %s and %s", text, Short(least), Short(most))
		}
		*p = d
		return nil
	}
}

// Int takes a whole number from least to most.
func Int(p *int, least, most int) func(string) error {
	return func(text string) error {
		n, err := strconv.Atoi(text)
		if err != nil {
			return fmt.Errorf("%q is not a whole number", text)
		}
		if n < least || n > most {
			return fmt.Errorf("%d is not between %d and %d", n, least, most)
		}
		*p = n
		return nil
	}
}

// part takes a number from 0 to 1.
func part(p *float64) func(string) error {
	return func(text string) error {
		f, err := strconv.ParseFloat(text, 64)
		if err != nil || !(f >= 0 && f <= 1) {
			return fmt.Errorf("%q is not between 0 and 1", text)
		}
		*p = f
		return nil
	}
}

// optionalURL takes the URL of a server, or nothing. What is wrong with one is told without it: it
// may have a password.
func optionalURL(p *string, schemes ...string) func(string) error {
	return func(text string) error {
		u, err := url.Parse(text)
		if text != "" && (err != nil || u.Host == "" || !slices.Contains(schemes, u.Scheme)) {
			return fmt.Errorf("must be a URL that begins with %s://", strings.Join(schemes, ":// or "))
		}
		*p = text
		return nil
	}
}

// OneOf takes one of the words, in any case and with - for _ or the reverse. It stores the word as
// it is spelled in words.
func OneOf(p *string, words ...string) func(string) error {
	return func(text string) error {
		i := slices.IndexFunc(words, func(word string) bool {
			return strings.EqualFold(strings.ReplaceAll(word, "_", "-"), strings.ReplaceAll(text, "_", "-"))
		})
		if i < 0 {
			return fmt.Errorf("%q is not one of %s", text, strings.Join(words, ", "))
		}
		*p = words[i]
		return nil
	}
}

// Level takes debug, info, warn or error.
func Level(p *slog.Level) func(string) error {
	return func(text string) error {
		if err := p.UnmarshalText([]byte(text)); err != nil {
			return fmt.Errorf("%q is not one of debug, info, warn, error", text)
		}
		return nil
	}
}

// Short is the duration without trailing zero units: 24h, not 24h0m0s.
func Short(d time.Duration) string {
	s := d.String()
	if strings.HasSuffix(s, "m0s") {
		s = strings.TrimSuffix(s, "0s")
	}
	if strings.HasSuffix(s, "h0m") {
		s = strings.TrimSuffix(s, "0m")
	}
	return s
}
