package joda

import (
	"cmp"
	"slices"
	"time"
)

// field is a calendar or clock field, from the coarsest to the finest.
type field uint8

const (
	era field = iota
	century
	year
	yearOfEra
	weekyear
	month
	week
	dayOfYear
	dayOfMonth
	dayOfWeek
	halfday
	hourOfDay
	clockHourOfDay
	hourOfHalfday
	clockHourOfHalfday
	minute
	second
	nanosecond
)

// value is a field as the text gave it.
type value struct {
	field field
	n     int
}

// rank orders fields for resolve. Fields of equal rank keep the order of the pattern.
func (f field) rank() field {
	switch f {
	case yearOfEra, weekyear:
		return year
	case clockHourOfDay, clockHourOfHalfday:
		return f - 1
	}
	return f
}

// resolve combines fields into a wall-clock time. Joda does not check fields against each other.
// Starting from 1970, it sets them from the coarsest to the finest, each clearing all finer ones,
// and then sets them all once more. So a weekday that contradicts the date moves the date.
func resolve(values []value) (t time.Time, ok bool) {
	slices.SortStableFunc(values, func(a, b value) int { return cmp.Compare(a.field.rank(), b.field.rank()) })
	if len(values) > 0 && values[0].field >= month && values[0].field <= dayOfWeek {
		values = slices.Insert(values, 0, value{year, 2000}) // a leap year, so that February 29 exists
	}
	t = time.Unix(0, 0).UTC()
	for pass := range 2 {
		for i, v := range values {
			if t, ok = v.field.set(t, v.n); !ok {
				return t, false
			}
			if pass == 0 || i == len(values)-1 {
				t = v.field.floor(t)
			}
		}
	}
	return t, true
}

const (
	day     = 24 * time.Hour
	maxYear = 292_278_993 // Joda's milliseconds overflow after it
)

// steady describes the fields whose units have a constant length.
var steady = [...]struct {
	unit      time.Duration
	low, high int
}{
	week: {7 * day, 1, 53}, dayOfYear: {day, 1, 366}, dayOfMonth: {day, 1, 31}, dayOfWeek: {day, 1, 7},
	halfday: {12 * time.Hour, 0, 1}, hourOfDay: {time.Hour, 0, 23}, clockHourOfDay: {time.Hour, 1, 24},
	hourOfHalfday: {time.Hour, 0, 11}, clockHourOfHalfday: {time.Hour, 1, 12},
	minute: {time.Minute, 0, 59}, second: {time.Second, 0, 59}, nanosecond: {time.Nanosecond, 0, 999_999_999},
}

// get returns a steady field or a year. A clock hour of 12 or 24 is returned as 0.
func (f field) get(t time.Time) int {
	switch f {
	case weekyear:
		y, _ := t.ISOWeek()
		return y
	case week:
		_, w := t.ISOWeek()
		return w
	case dayOfYear:
		return t.YearDay()
	case dayOfMonth:
		return t.Day()
	case dayOfWeek:
		return (int(t.Weekday())+6)%7 + 1
	case halfday:
		return t.Hour() / 12
	case hourOfDay, clockHourOfDay:
		return t.Hour()
	case hourOfHalfday, clockHourOfHalfday:
		return t.Hour() % 12
	case minute:
		return t.Minute()
	case second:
		return t.Second()
	case nanosecond:
		return t.Nanosecond()
	}
	return t.Year()
}

// set changes one field and keeps the others as far as possible. It reports whether n is in range.
func (f field) set(t time.Time, n int) (time.Time, bool) {
	y := t.Year()
	switch f {
	case era:
		if (y > 0) != (n == 1) {
			y = -y
		}
		return withMonth(t, y, t.Month()), true
	case century:
		if n < 0 || n > maxYear/100 {
			return t, false
		}
		return yearOfEra.set(t, n*100+max(y, -y)%100)
	case yearOfEra:
		if n < 0 {
			return t, false
		}
		if y < 0 {
			n = -n
		}
		return year.set(t, n)
	case year:
		return withMonth(t, n, t.Month()), max(n, -n) <= maxYear
	case weekyear:
		weeks := min(week.get(t), week.get(date(n, time.December, 28))) - 1
		return firstMonday(n).Add(time.Duration(weeks)*7*day + t.Sub(week.floor(t))), max(n, -n) <= maxYear
	case month:
		return withMonth(t, y, time.Month(n)), n >= 1 && n <= 12
	}
	s := steady[f]
	if n < s.low || n > s.high {
		return t, false
	}
	if f == clockHourOfDay || f == clockHourOfHalfday {
		n %= s.high
	}
	t = t.Add(time.Duration(n-f.get(t)) * s.unit)
	return t, f.get(t) == n // February 30 and the like have run into the next period
}

// floor returns the start of the unit of f that contains t.
func (f field) floor(t time.Time) time.Time {
	switch f {
	case era:
		if t.Year() > 0 {
			return date(1, time.January, 1)
		}
		return date(-maxYear, time.January, 1)
	case century:
		return date(t.Year()/100*100, time.January, 1)
	case year, yearOfEra:
		return date(t.Year(), time.January, 1)
	case weekyear:
		return firstMonday(weekyear.get(t))
	case month:
		return date(t.Year(), t.Month(), 1)
	}
	return t.Truncate(steady[f].unit) // counts from January 1 of year 1, a Monday
}

func date(y int, m time.Month, d int) time.Time { return time.Date(y, m, d, 0, 0, 0, 0, time.UTC) }

// firstMonday returns the start of week 1, which always contains January 4.
func firstMonday(y int) time.Time { return date(y, time.January, 4).Truncate(7 * day) }

// withMonth moves t to another month, and to its last day if the month is too short.
func withMonth(t time.Time, y int, m time.Month) time.Time {
	return date(y, m, min(t.Day(), date(y, m+1, 0).Day())).Add(t.Sub(t.Truncate(day)))
}
