// Package partition decides which partitions of a table a query must read.
//
// Partitions come from the catalog or are projected from table properties. In both cases DuckDB
// evaluates the query's own conditions on the partition values, so pruning understands every
// function and cast that the query does, with the same result.
package partition

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/runnel-io/runnel/catalog"
	"github.com/runnel-io/runnel/internal/lake/partkey"
)

// Null is the partition value that Hive uses for NULL.
const Null = partkey.Null

// Path returns the folders of a partition, such as "year=2026/month=03", escaped as Hive does.
// There must be a value for each key.
func Path(keys []catalog.Column, values []string) string {
	folders := make([]string, len(keys))
	for i, key := range keys {
		folders[i] = escape(strings.ToLower(key.Name)) + "=" + escape(values[i])
	}
	return strings.Join(folders, "/")
}

// ParsePath returns the values in a path that begins with one key=value folder for each key, in order.
func ParsePath(keys []catalog.Column, path string) (values []string, ok bool) {
	for _, key := range keys {
		var folder string
		folder, path, _ = strings.Cut(path, "/")
		name, value, _ := strings.Cut(folder, "=")
		if value == "" || strings.ToLower(key.Name) != foldedName(name) {
			return nil, false
		}
		values = append(values, unescape(value))
	}
	return values, true
}

func foldedName(escaped string) string { return strings.ToLower(unescape(escaped)) }

func escape(text string) string {
	if text == "" {
		return Null
	}
	var b strings.Builder
	for _, c := range []byte(text) {
		if c < ' ' || strings.IndexByte("\"#%'*/:=?\\\x7f{[]^", c) >= 0 {
			fmt.Fprintf(&b, "%%%02X", c)
		} else {
			b.WriteByte(c)
		}
	}
	return b.String()
}

// unescape keeps a percent sign that starts no escape, as Hive does.
func unescape(text string) string {
	var b strings.Builder
	for i := 0; i < len(text); i++ {
		c := text[i]
		if c == '%' && i+2 < len(text) {
			if n, err := strconv.ParseUint(text[i+1:i+3], 16, 8); err == nil {
				c, i = byte(n), i+2
			}
		}
		b.WriteByte(c)
	}
	return b.String()
}
