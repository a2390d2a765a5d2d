package datetime

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/library"
	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/sqltype"
)

func registerCasts(l *library.Library) {
	type kinds = []sqltype.Kind
	dates := kinds{sqltype.Date, sqltype.Timestamp, sqltype.TimestampTZ}
	clocks := kinds{sqltype.Timestamp, sqltype.TimestampTZ, sqltype.Time, sqltype.TimeTZ}
	text := kinds{sqltype.Varchar}
	l.AddCasts(
		library.Cast{From: dates, To: dates, Build: library.With(convert)},
		library.Cast{From: clocks, To: clocks, Build: library.With(convert)},
		library.Cast{From: text, To: kinds{sqltype.Date}, Build: library.With(textToDate)},
		library.Cast{From: text, To: kinds{sqltype.Time, sqltype.TimeTZ}, Build: library.With(textToTime)},
		library.Cast{From: text, To: kinds{sqltype.Timestamp, sqltype.TimestampTZ}, Build: library.With(textToTimestamp)},
		library.Cast{From: append(kinds{sqltype.Date, sqltype.IntervalDay, sqltype.IntervalYear}, clocks...), To: text, Build: library.With(toVarchar)},
	)
	define(l, "date(@) date", func(b *builder) string { return b.SQL(b.Cast(b.Args[0], b.Result)) }, "varchar", "date", "timestamp", "timestamptz")
}

// convert casts between two temporal types.
func convert(b *builder) string {
	v, from, to := b.Args[0], b.Args[0].Type, b.Result
	if b.Explicit && !from.CarriesZone() && !from.Is(sqltype.TimeTZ) {
		setResult(b, to.Precision, zone{name: cmp.Or(from.Zone, utc.name)})
	}
	if b.Explicit && from.Is(sqltype.TimestampTZ) && from.Zone != utc.name && to.Is(sqltype.Timestamp) {
		b.Warn("A cast to timestamp keeps the local time of a value with a time zone, as in Trino. Athena may give the time in UTC; " +
			"to get that, write AT TIME ZONE 'UTC' inside the cast.")
	}
	switch {
	case from.DuckDB() == b.Result.DuckDB() && min(from.Precision, heldDigits) <= to.Precision:
		return v.SQL
	case to.Is(sqltype.Date):
		return pack(b, moment{localOf(b, v), utc})
	}
	return unpack(b, v, func(m moment) string {
		switch {
		case to.Is(sqltype.TimeTZ) && from.Is(sqltype.TimestampTZ):
			z := atOffset(m.offset()) // it drops the offset's seconds, but the local time stays
			m = moment{z.toUTC(b, m.local()), z}
		case !to.Is(sqltype.TimestampTZ, sqltype.TimeTZ):
			m = moment{m.local(), utc}
		}
		if from.Is(sqltype.Timestamp) && to.Is(sqltype.Time) && from.Precision > 0 {
			// Trino is off by one second for these values.
			m.utc = b.RejectIf("epoch_us("+m.utc+") % 1000000 < 0", "a cast to time of a timestamp before 1970 with a fraction of a second", m.utc)
		}
		if from.Is(sqltype.Timestamp) && to.Is(sqltype.TimestampTZ) && to.Precision < 3 && from.Precision <= heldDigits {
			m.utc = round(m.utc, from.Precision, 3) // Trino rounds twice
		}
		if from.Is(sqltype.TimeTZ) && to.Is(sqltype.TimestampTZ) { // only this cast does not round into the next day
			m.utc = round(m.utc, from.Precision, to.Precision)
		}
		if from.Is(sqltype.Time, sqltype.TimeTZ) && to.Is(sqltype.Timestamp, sqltype.TimestampTZ) {
			m.utc = fill("(DATE '$1' + CAST($2 AS TIME))", b.Now.UTC().Format(time.DateOnly), m.utc)
		}
		m.utc = round(m.utc, from.Precision, to.Precision)
		return pack(b, m)
	})
}

// Text that DuckDB's fast casts read as Trino does.
const (
	plainDate  = `\d{4}-\d\d-\d\d`
	plainClock = `(?:[01]\d|2[0-3]):[0-5]\d:[0-5]\d`
)

// padding is the white space that Trino trims.
const padding = `[\s\v\x1c-\x1f\x{1680}\x{2000}-\x{2006}\x{2008}-\x{200a}\x{2028}\x{2029}\x{205f}\x{3000}]*`

var isISOWithOffset = whole(`\s*` + dateText + `T` + clockText + `(?:Z|[-+]\d\d(?::?\d\d)?)\s*`)

// warnOfOffset judges only constants. DuckDB cannot report a row's value without failing the query, and a warning
// for every column would appear on the many queries whose text has no offset.
func warnOfOffset(b *builder) {
	if !b.InTry() && !b.Result.Is(sqltype.TimestampTZ) && isISOWithOffset.MatchString(constantText(b.Args[0])) {
		b.Warn("A cast of ISO 8601 text to timestamp or date drops the offset, where Athena fails; use from_iso8601_timestamp to keep it.")
	}
}

// Outside TRY, textToDate and textToTimestamp also accept the forms that only DuckDB reads, such as
// ISO 8601. Queries written for earlier releases depend on that, and Trino has no value for them.
func textToDate(b *builder) string {
	warnOfOffset(b)
	text := b.Args[0].SQL
	if !b.InTry() {
		return "CAST(" + text + " AS DATE)" // partition pruning recognizes this form
	}
	general := capture(b, padding+dateText+padding, 3, "the text is not a valid date", func(g []string) string { return capturedDate(g[1:]) })
	return fastPath(b, plainDate, "CAST("+text+" AS DATE)", "TRY_CAST("+text+" AS DATE)", general)
}

func capturedDate(g []string) string {
	return fill("make_date(CAST($1 AS INTEGER), CAST($2 AS INTEGER), CAST($3 AS INTEGER))", g[:3]...)
}

// capturedClock combines a date with the groups of clockText, rounded to the result's precision.
func capturedClock(b *builder, date string, g []string) string {
	micros := fractionMicros(g[3], heldDigits)
	switch {
	case b.Result.Precision == heldDigits:
		micros += " + CAST(substr(" + g[3] + ", 7, 1) >= '5' AS INTEGER)"
	case b.Result.Precision > heldDigits:
		micros = b.RejectIf("length(rtrim("+g[3]+", '0')) > 6", tooPrecise, micros)
	}
	return round(atClock(date, number(g[0], "0"), number(g[1], "0"), number(g[2], "0"), micros), heldDigits, b.Result.Precision)
}

func textToTime(b *builder) string {
	const invalid = "the text is not a valid time"
	return capture(b, timeText, 5, invalid, func(g []string) string {
		local := capturedClock(b, "DATE '1970-01-01'", g[1:])
		if b.Result.Is(sqltype.Time) {
			return library.FailIf(g[5]+" <> ''", invalid, pack(b, moment{local, utc}))
		}
		z := atOffset(offsetMinutesSQL(g[5]))
		return library.FailIf(fill("$1[2:] > '14:00' OR $1[5:] > '59'", g[5]), invalid, pack(b, moment{z.toUTC(b, local), z}))
	})
}

const plainTimestamp = plainDate + `(?: ` + plainClock + `(?:\.\d{1,6})?)?`

var isPlainTimestamp = whole(plainTimestamp)

func textToTimestamp(b *builder) string {
	warnOfOffset(b)
	text, precision := b.Args[0].SQL, b.Result.Precision
	plain := moment{round("CAST("+text+" AS TIMESTAMP)", heldDigits, precision), utc}
	if b.Explicit && isPlainTimestamp.MatchString(constantText(b.Args[0])) {
		setResult(b, precision, utc)
		return pack(b, plain)
	}
	general := capture(b, padding+timestampText+padding, 8, "the text is not a timestamp such as 2026-03-01 10:00:00", func(g []string) string {
		return b.Once(findZoneSQL(b, "coalesce(nullif("+g[8]+", ''), 'UTC')"), func(name string) string {
			z := zone{sql: name}
			at := z.earliest(b, capturedClock(b, capturedDate(g[1:]), g[4:]))
			if b.Result.Is(sqltype.Timestamp) {
				return b.Once(at, z.local)
			}
			return packPresent(b, moment{inZonedRange(b, at), z})
		})
	})
	switch {
	case b.InTry():
		return fastPath(b, plainTimestamp, packPresent(b, plain), "TRY_CAST("+text+" AS TIMESTAMP)", general)
	case b.Result.Is(sqltype.TimestampTZ):
		plain.utc = round("make_timestamp(epoch_us(CAST("+text+" AS TIMESTAMPTZ)))", heldDigits, precision)
	case precision < heldDigits:
		// Like Trino, DuckDB ignores an offset here. A region matters, because Trino moves a time that its clocks skip.
		noRegion := fill("$1[-1] BETWEEN '0' AND '9' OR NOT contains($1, ' ') OR NOT regexp_matches($1, $2)", "("+text+")", library.Quote(regionNames))
		return fill("coalesce(CASE WHEN $1 THEN $2 END, $3)", noRegion, round("TRY_CAST("+text+" AS TIMESTAMP)", heldDigits, precision), general)
	}
	return fill("CASE WHEN $1 OR NOT $2 THEN $3 ELSE $4 END",
		matches(text, plainTimestamp), matches(text, padding+timestampText+padding), packPresent(b, plain), general)
}

func toVarchar(b *builder) string {
	sql := textOf(b, b.Args[0])
	const longest = 100
	if b.Result.Precision >= longest {
		return sql
	}
	if b.Args[0].Type.Is(sqltype.Date) && b.Result.Precision < len(time.DateOnly) && !b.InTry() {
		return b.AlwaysFails("a date does not fit in %s", b.Result)
	}
	return b.Once(sql, func(text string) string {
		tooLong := fmt.Sprintf("length(%s) > %d", text, b.Result.Precision)
		if b.Args[0].Type.Is(sqltype.Date) {
			return library.FailIf(tooLong, "the date does not fit in "+b.Result.String(), text)
		}
		// Trino either fails or ignores the length, depending on its plan.
		return b.RejectIf(tooLong, fmt.Sprintf("a cast from %s to a varchar that is too short", b.Args[0].Type.Kind), text)
	})
}

func textOf(b *builder, v library.Value) string {
	switch v.Type.Kind {
	case sqltype.IntervalDay, sqltype.IntervalYear:
		return intervalText(b, v)
	case sqltype.Date:
		return let(b, v.SQL, func(date string) string {
			return fill("(CASE WHEN $1 >= DATE '0001-01-01' THEN CAST($1 AS VARCHAR) ELSE $2 || strftime($1, '-%m-%d') END)", date, padded("year("+date+")", 4))
		})
	case sqltype.Time:
		return withClock(utcOf(v), "", v.Type.Precision)
	case sqltype.TimeTZ:
		return withClock(localOf(b, v), "", v.Type.Precision) + " || " + offsetText(zoneOfTime(v).minutes, ":", "+00:00")
	}
	return unpack(b, v, func(m moment) string {
		text := dateAndClock(b, m.local(), " ", v.Type.Precision)
		if v.Type.Is(sqltype.TimestampTZ) {
			text += " || ' ' || " + m.zone.text()
		}
		return text
	})
}

// padded formats a number with at least the given digits after its sign.
func padded(n string, digits int) string {
	return fill("printf('%s%0$2d', CASE WHEN $1 < 0 THEN '-' ELSE '' END, abs($1))", n, strconv.Itoa(digits))
}

func dateAndClock(b *builder, timestamp, separator string, precision int) string {
	return let(b, timestamp, func(t string) string {
		return fill("(CASE WHEN year($1) BETWEEN 0 AND 9999 THEN $2 ELSE printf('%+05d', year($1)) || $3 END)",
			t, withClock(t, "%Y-%m-%d"+separator, precision), withClock(t, "-%m-%d"+separator, precision))
	})
}

// withClock formats a TIMESTAMP with a pattern of strftime, followed by the time of day.
func withClock(timestamp, pattern string, precision int) string {
	start := "strftime(" + timestamp + ", '" + pattern + "%H:%M:%S"
	switch {
	case precision == 0:
		return start + "')"
	case precision == 3:
		return start + ".%g')"
	case precision >= heldDigits:
		return start + ".%f" + strings.Repeat("0", precision-heldDigits) + "')"
	}
	return fmt.Sprintf("left(%s.%%f'), %d)", start, precision-heldDigits)
}
