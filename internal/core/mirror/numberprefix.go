package mirror

import (
	"context"
	"math/big"
	"strings"

	"github.com/runnel-io/runnel/stream"
)

// A number prefix is a decimal number that the Kinesis API puts in front of a stream's own sequence numbers, so
// that they exceed the numbers of the source from which the stream was promoted. Most streams have none.

const (
	ownDigits       = 56
	maxPrefixDigits = maxNumberDigits - ownDigits
	// spareDigits is by how many digits own numbers should be longer than the source's. The source may have
	// issued greater numbers than the copy has seen.
	spareDigits = 2
)

// Numbering is the part of the broker that keeps number prefixes. Every Streams of a broker implements it.
type Numbering interface {
	// RaiseNumberPrefix gives a copy the prefix of its source, unless it has that or a greater one.
	RaiseNumberPrefix(ctx context.Context, id stream.StreamID, prefix string) error
	// CheckPromotion fails with CodeInvalidArgument if a promotion could not give a copy the prefix that it needs.
	CheckPromotion(ctx context.Context, id stream.StreamID) error
}

// ValidPrefix reports whether text can be a number prefix. The empty text stands for none.
func ValidPrefix(text string) bool {
	return text == "" || text != "0" && len(text) <= maxPrefixDigits && ValidNumber(text)
}

// PrefixAbove returns a prefix with which all own numbers are well above a valid foreign number. It is empty if
// they are without one. ok is false if the limit of 129 digits leaves no room.
func PrefixAbove(number string) (prefix string, ok bool) {
	switch digits := len(number) + spareDigits - ownDigits; {
	case digits <= 0:
		return "", true
	case digits <= maxPrefixDigits:
		return "1" + strings.Repeat("0", digits-1), true
	}
	// Take half of the room, and leave the rest for another promotion.
	head, _ := new(big.Int).SetString(number[:len(number)-ownDigits], 10)
	limit, _ := new(big.Int).SetString("1"+strings.Repeat("0", maxPrefixDigits), 10)
	middle := limit.Add(limit, head).Rsh(limit, 1)
	return middle.String(), middle.Cmp(head) > 0
}

// ParseOwn parses a number in Runnel's layout, with or without a stream's prefix.
func ParseOwn(prefix, text string) (stream.Sequence, error) {
	if len(text) == len(prefix)+ownDigits {
		text = strings.TrimPrefix(text, prefix)
	}
	return stream.ParseSequence(text)
}
