package logparse

import (
	"strings"
	"time"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// SyslogType is the type of the record that MatchSyslog fills.
var SyslogType = value.Type{Kind: value.Record, Fields: []value.Column{
	{Name: "COLUMN1", Type: value.Type{Kind: value.Timestamp}},
	{Name: "COLUMN2", Type: defaultType},
}}

// MatchSyslog reports whether line starts with a time such as "Mar  5 10:17:42". The line has no year,
// so the time is in 1970, or in 1972 for February 29.
func MatchSyslog(fields []value.Value, line string) bool {
	end := strings.IndexByte(line, ':') + len(":17:42")
	if end > len(line) {
		return false
	}
	t, err := time.Parse(time.Stamp, line[:end])
	if err != nil {
		return false
	}
	year := 1970
	if t.Month() == time.February && t.Day() == 29 {
		year = 1972
	}
	fields[0] = value.OfInt(t.AddDate(year, 0, 0).UnixMilli())
	fields[1] = value.OfText(strings.TrimLeft(line[end:], " "))
	return true
}
