package duckdb

import (
	"cmp"
	"fmt"
	"math"
	"strings"
)

// Column describes a column of a result.
type Column struct {
	Name             string
	Type             string // as DuckDB writes it
	AthenaType       string // as Athena engine version 3 writes it
	Precision, Scale int
}

var athenaTypes = map[string]string{
	"BOOLEAN": "boolean", "TINYINT": "tinyint", "SMALLINT": "smallint", "INTEGER": "integer", "BIGINT": "bigint",
	"UTINYINT": "smallint", "USMALLINT": "integer", "UINTEGER": "bigint", "UBIGINT": "bigint",
	"HUGEINT": "bigint", "UHUGEINT": "bigint", // the type of sums of integers
	"FLOAT": "float", "DOUBLE": "double", "DECIMAL": "decimal",
	"BLOB": "varbinary", "JSON": "json", "DATE": "date", "TIME": "time",
	"TIMESTAMP": "timestamp", "TIMESTAMP_S": "timestamp", "TIMESTAMP_MS": "timestamp", "TIMESTAMP_NS": "timestamp",
	"TIMESTAMP WITH TIME ZONE": "timestamp with time zone",
	"MAP":                      "map", "STRUCT": "row", "TUPLE": "row",
}

var precisions = map[string]int{
	"tinyint": 3, "smallint": 5, "integer": 10, "bigint": 19, "float": 17, "double": 17,
	"time": 3, "timestamp": 3, "timestamp with time zone": 3, "varchar": math.MaxInt32, "varbinary": 1 << 30,
}

func newColumn(name, duckType string) Column {
	if duckType == `"NULL"` {
		duckType = "INTEGER" // the type that DuckDB stores for an untyped NULL
	}
	base, arguments, _ := strings.Cut(duckType, "(")
	c := Column{Name: name, Type: duckType, AthenaType: cmp.Or(athenaTypes[base], "varchar")}
	if strings.HasSuffix(duckType, "]") {
		c.AthenaType = "array"
	}
	if c.Precision = precisions[c.AthenaType]; c.AthenaType == "decimal" {
		_, _ = fmt.Sscanf(arguments, "%d,%d", &c.Precision, &c.Scale)
	}
	return c
}

// formatters turn DuckDB's text into the text that clients expect for an Athena type.
var formatters = map[string]func(string) string{
	"float":     formatFloat,
	"double":    formatFloat,
	"time":      formatTime,
	"timestamp": formatTime,
	"varbinary": formatBytes,
	"timestamp with time zone": func(text string) string {
		if local, ok := strings.CutSuffix(text, "+00"); ok {
			return formatTime(local) + " UTC"
		}
		return text
	},
}

func formatFloat(text string) string {
	switch text {
	case "inf":
		return "Infinity"
	case "-inf":
		return "-Infinity"
	case "nan", "-nan":
		return "NaN"
	}
	return text
}

// formatTime pads the fraction of a second to 3, 6 or 9 digits.
func formatTime(text string) string {
	if _, fraction, ok := strings.Cut(text, "."); ok {
		return text + "00"[:(3-len(fraction)%3)%3]
	}
	if strings.HasSuffix(text, "infinity") {
		return text
	}
	return text + ".000"
}

// formatBytes turns `a\x0A` into "61 0a".
func formatBytes(text string) string {
	const digits, lowerCaseBit = "0123456789abcdef", 0x20
	out := make([]byte, 0, len(text))
	for i := 0; i < len(text); i++ {
		if text[i] == '\\' && i+3 < len(text) {
			out = append(out, text[i+2]|lowerCaseBit, text[i+3]|lowerCaseBit, ' ')
			i += 3
		} else {
			out = append(out, digits[text[i]>>4], digits[text[i]&15], ' ')
		}
	}
	return string(out[:max(0, len(out)-1)])
}
