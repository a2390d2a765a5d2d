package load

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
)

// Keys draws partition keys.
type Keys interface {
	// Key draws the next key.
	Key(random *rand.Rand) string
}

const (
	defaultKeys     = 100_000 // how many different ones there are
	defaultExponent = 1.1
	defaultHot      = 0.5
)

// ParseKeys reads a distribution: "uniform" or "uniform:KEYS", each of so many keys as often as
// the others; "zipf" or "zipf:EXPONENT", a few keys often and many seldom; "hot" or "hot:SHARE", so
// much of all with one key, and so in one shard, and the rest uniform.
func ParseKeys(text string) (Keys, error) {
	name, parameter, given := strings.Cut(text, ":")
	value := 0.0
	if given {
		var err error
		if value, err = strconv.ParseFloat(parameter, 64); err != nil || math.IsNaN(value) {
			return nil, fmt.Errorf("%q: %q is not a number", text, parameter)
		}
	}
	switch name {
	case "uniform":
		if !given {
			value = defaultKeys
		}
		if value < 1 || value > 1e12 {
			return nil, fmt.Errorf("%q: the number of keys must be between 1 and 1e12", text)
		}
		return uniform(value), nil
	case "zipf":
		if !given {
			value = defaultExponent
		}
		if value <= 1 || value > 10 {
			return nil, fmt.Errorf("%q: the exponent must be above 1 and at most 10", text)
		}
		return zipf(value), nil
	case "hot":
		if !given {
			value = defaultHot
		}
		if value < 0 || value > 1 {
			return nil, fmt.Errorf("%q: the share must be between 0 and 1", text)
		}
		return hot(value), nil
	}
	return nil, fmt.Errorf("unknown key distribution %q; use uniform, zipf or hot", text)
}

// keyOf returns "key-" and n in base 36. It is several times faster than strconv, which matters to
// a source that makes a key for each record: it divides by a constant, and allocates once.
func keyOf(n uint64) string {
	const prefix, digits = "key-", "0123456789abcdefghijklmnopqrstuvwxyz"
	var text [len(prefix) + 13]byte
	start := len(text)
	for more := true; more; more = n > 0 {
		start--
		text[start], n = digits[n%36], n/36
	}
	start -= len(prefix)
	copy(text[start:], prefix)
	return string(text[start:])
}

type uniform uint64

func (u uniform) Key(random *rand.Rand) string { return keyOf(random.Uint64N(uint64(u))) }

type zipf float64

func (z zipf) Key(random *rand.Rand) string {
	return keyOf(rand.NewZipf(random, float64(z), 1, defaultKeys-1).Uint64())
}

type hot float64

func (h hot) Key(random *rand.Rand) string {
	if random.Float64() < float64(h) {
		return "hot"
	}
	return uniform(defaultKeys).Key(random)
}
