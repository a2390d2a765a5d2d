// Package partkey orders the partitions of a catalog table by their values, and finds those that a
// condition can match without reading the others.
//
// Keys sort as the values do when they are compared as text. They do not depend on the types of the
// partition keys, which a user can change at any time. A [Bound] tells a scan how far it can skip.
package partkey

import (
	"strings"
	"unicode/utf8"
)

// Null is the partition value that Hive stores for NULL.
const Null = "__HIVE_DEFAULT_PARTITION__"

// afterAll sorts after every value, because UTF-8 never has this byte.
const afterAll = "\xff"

var (
	escape   = strings.NewReplacer("\x00", "\x01\x01", "\x01", "\x01\x02")
	unescape = strings.NewReplacer("\x01\x01", "\x00", "\x01\x02", "\x01")
)

// Append appends the key of a partition. Invalid UTF-8 becomes U+FFFD, as it does in the stored JSON.
func Append(key []byte, values []string) []byte {
	for _, v := range values {
		if !utf8.ValidString(v) {
			v = string([]rune(v))
		}
		key = append(append(key, escape.Replace(v)...), 0)
	}
	return key
}

// Values is the inverse of Append.
func Values(key []byte) []string {
	values := strings.Split(string(key), "\x00")
	values = values[:len(values)-1]
	for i, v := range values {
		if strings.Contains(v, "\x01") {
			values[i] = unescape.Replace(v)
		}
	}
	return values
}
