package recordgen

import (
	"encoding/binary"
	"math"
	"math/bits"
	"slices"
	"strconv"
	"time"
)

// values are the actions that generate one value.
var values = map[string]struct {
	usage   string
	compile func(*action) (emitter, span)
}{
	"choice":  {`{{choice "TEXT"[:WEIGHT] ...}}`, compileChoice},
	"counter": {"{{counter [FIRST]}}", compileCounter},
	"float":   {"{{float MIN MAX [DECIMALS]}}", compileFloat},
	"hex":     {"{{hex MIN [MAX]}}", compileHex},
	"int":     {"{{int MIN MAX}}", compileInt},
	"key":     {"{{key}}", compileKey},
	"letters": {"{{letters MIN [MAX]}}", compileLetters},
	"skewed":  {"{{skewed MIN MAX}}", compileSkewed},
	"time":    {"{{time [iso|iso-ms|unix|unix-ms|unix-us]}}", compileTime},
	"uuid":    {"{{uuid}}", compileUUID},
	"words":   {"{{words MIN [MAX]}}", compileWords},
}

const (
	// maxInt bounds integer arguments, so that the difference of two fits in an int64.
	maxInt = 4_000_000_000_000_000_000
	// maxFloat and maxDecimals keep a decimal number, without its point, below maxInt.
	maxFloat    = 1e12
	maxDecimals = 6
	// maxDigits is the length of the longest int64.
	maxDigits = 20
)

func digits(v int64) int { return len(strconv.FormatInt(v, 10)) }

func compileChoice(a *action) (emitter, span) {
	var texts []literal
	var shares weights
	size := span{least: math.MaxInt32}
	for first := true; first || a.more(); first = false {
		arg, weight := a.quoted(), int64(1)
		if arg.weight != nil {
			weight = a.integerOf(*arg.weight, 1, maxWeight)
		}
		texts, shares = append(texts, newLiteral(arg.text)), shares.add(weight)
		size = span{min(size.least, len(arg.text)), max(size.most, len(arg.text))}
	}
	return func(dst []byte, s *State) []byte { return texts[shares.pick(s)].append(dst) }, size
}

func compileCounter(a *action) (emitter, span) {
	first := int64(1)
	if a.more() {
		first = a.integer(0, maxInt)
	}
	return func(dst []byte, s *State) []byte { return appendInt(dst, first+int64(s.Number)) }, span{1, maxDigits}
}

func compileInt(a *action) (emitter, span) {
	least := a.integer(-maxInt, maxInt)
	most := a.integer(least, maxInt)
	return func(dst []byte, s *State) []byte {
		return appendInt(dst, least+int64(s.below(uint64(most-least)+1)))
	}, span{1, max(digits(least), digits(most))}
}

func compileSkewed(a *action) (emitter, span) {
	least := a.integer(-maxInt, maxInt)
	most := a.integer(least, maxInt)
	return func(dst []byte, s *State) []byte {
		return appendInt(dst, least+int64(s.skewed(uint64(most-least)+1)))
	}, span{1, max(digits(least), digits(most))}
}

// skewed returns a random number from 0 to n-1 that favors small ones. It picks one of the ranges
// 0, 1-2, 3-6, 7-14 and so on, and then a number in it, which approximates Zipf's law.
func (s *State) skewed(n uint64) uint64 {
	for {
		rank, rest := bits.Mul64(s.draw(), uint64(bits.Len64(n)))
		if v := 1<<rank | rest>>(64-rank); v <= n {
			return v - 1
		}
	}
}

func compileFloat(a *action) (emitter, span) {
	low := a.number(-maxFloat, maxFloat)
	high := a.number(low, maxFloat)
	decimals := 2
	if a.more() {
		decimals = int(a.integer(1, maxDecimals))
	}
	scale := math.Pow10(decimals)
	least, most := int64(math.Round(low*scale)), int64(math.Round(high*scale))
	if float64(least)/scale < low {
		least++
	}
	if float64(most)/scale > high {
		most--
	}
	if least > most {
		a.fail(a.offset, "no number with %d decimals is between %g and %g; write %s", decimals, low, high, a.usage)
	}
	unit := int64(scale)
	return func(dst []byte, s *State) []byte {
		v := least + int64(s.below(uint64(most-least)+1))
		if v < 0 {
			dst, v = append(dst, '-'), -v
		}
		return appendFraction(appendInt(dst, v/unit), uint32(v%unit), decimals)
	}, span{3, max(digits(least), digits(most)) + decimals + 2}
}

func compileKey(*action) (emitter, span) {
	return func(dst []byte, s *State) []byte { return append(dst, s.Key...) }, span{0, MaxKeyBytes}
}

func compileTime(a *action) (emitter, span) {
	format := argument{text: "iso"}
	if a.more() {
		format = a.take()
	}
	unix := func(of func(time.Time) int64) (emitter, span) {
		return func(dst []byte, s *State) []byte { return strconv.AppendInt(dst, of(s.Time), 10) }, span{1, maxDigits}
	}
	switch format.text {
	case "iso":
		return isoTime(6)
	case "iso-ms":
		return isoTime(3)
	case "unix":
		return unix(time.Time.Unix)
	case "unix-ms":
		return unix(time.Time.UnixMilli)
	case "unix-us":
		return unix(time.Time.UnixMicro)
	}
	a.fail(format.offset, "unknown time format %.40q; write %s", format.text, a.usage)
	return nil, span{}
}

// isoTime generates the time in UTC as RFC 3339 text, with so many decimals of a second.
func isoTime(decimals int) (emitter, span) {
	const layout = "2006-01-02T15:04:05"
	resolution := uint32(math.Pow10(9 - decimals)) // in nanoseconds
	size := len(layout) + len(".") + decimals + len("Z")
	return func(dst []byte, s *State) []byte {
		if second := s.Time.Unix(); second != s.second || s.secondText == nil {
			s.second, s.secondText = second, s.Time.UTC().AppendFormat(s.secondText[:0], layout)
		}
		fraction := uint32(s.Time.Nanosecond()) / resolution
		return append(appendFraction(append(dst, s.secondText...), fraction, decimals), 'Z')
	}, span{size, size}
}

func compileHex(a *action) (emitter, span) {
	least, most := a.count()
	return func(dst []byte, s *State) []byte {
		end := len(dst) + s.between(least, most)
		for len(dst) < end {
			v := s.draw()
			dst = binary.BigEndian.AppendUint64(dst, hexDigits(uint32(v)))
			dst = binary.BigEndian.AppendUint64(dst, hexDigits(uint32(v>>32)))
		}
		return dst[:end]
	}, span{least, most}
}

// compileUUID generates random UUIDs, which are those of version 4.
func compileUUID(*action) (emitter, span) {
	const size = len("xxxxxxxx-xxxx-4xxx-xxxx-xxxxxxxxxxxx")
	return func(dst []byte, s *State) []byte {
		high := s.draw()&^(0xf<<12) | 4<<12 // the version
		low := s.draw()>>2 | 1<<63          // the variant
		second, third := hexDigits(uint32(high)), hexDigits(uint32(low>>32))
		dst = slices.Grow(dst, size)[:len(dst)+size]
		text := (*[size]byte)(dst[len(dst)-size:])
		binary.BigEndian.PutUint64(text[0:], hexDigits(uint32(high>>32)))
		binary.BigEndian.PutUint32(text[9:], uint32(second>>32))
		binary.BigEndian.PutUint32(text[14:], uint32(second))
		binary.BigEndian.PutUint32(text[19:], uint32(third>>32))
		binary.BigEndian.PutUint32(text[24:], uint32(third))
		binary.BigEndian.PutUint64(text[28:], hexDigits(uint32(low)))
		text[8], text[13], text[18], text[23] = '-', '-', '-', '-'
		return dst
	}, span{size, size}
}

func compileLetters(a *action) (emitter, span) {
	const perDraw = 10 // letters that one random number has enough bits for
	least, most := a.count()
	return func(dst []byte, s *State) []byte {
		var random, letter uint64
		for i := range s.between(least, most) {
			if i%perDraw == 0 {
				random = s.draw()
			}
			letter, random = bits.Mul64(random, 26)
			dst = append(dst, 'a'+byte(letter))
		}
		return dst
	}, span{least, most}
}

func compileWords(a *action) (emitter, span) {
	least, most := a.count()
	words := wordLiterals()
	longest := len(slices.MaxFunc(vocabulary, func(a, b string) int { return len(a) - len(b) }))
	return func(dst []byte, s *State) []byte {
		for i := range s.between(least, most) {
			if i > 0 {
				dst = append(dst, ' ')
			}
			dst = words[s.skewed(uint64(len(words)))].append(dst)
		}
		return dst
	}, span{least, most * (longest + 1)}
}
