package datetime

import (
	"slices"
	"strconv"
	"strings"

	"github.com/runnel-io/runnel/internal/lib/sorting"
	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/library"
)

// dateSlots is in the order in which Joda-Time sets the fields. The two kinds of years rank equally.
const dateSlots = "xyMwDde"

// setting is the parsed value of one field of a date.
type setting struct {
	slot  byte
	value string
}

func (s setting) rank() int { return max(1, strings.IndexByte(dateSlots, s.slot)) }

func (e element) repeats(earlier []element) bool {
	return e.letter != 0 && slices.ContainsFunc(earlier, func(other element) bool { return other.slot() == e.slot() })
}

// isPlainDate reports whether the fields name a date in only one way.
func isPlainDate(elements []element) bool {
	for i, e := range elements {
		if e.repeats(elements[:i]) && strings.IndexByte(dateSlots, e.slot()) >= 0 {
			return false
		}
	}
	switch has := func(letters string) bool { return hasLetter(elements, letters) }; {
	case has("xw"):
		return has("x") && !has("yYMdD")
	case has("D"):
		return !has("Md")
	default:
		return !has("eE") || has("M") && has("d")
	}
}

var slotLimits = map[byte]string{'H': "23", 'h': "11", 'm': "59", 's': "59", 'Z': "23"}

// override returns the later value of a repeated field. The earlier one must still be valid.
func override(slot byte, earlier, later string) string {
	if earlier == "" || slotLimits[slot] == "" {
		return later
	}
	if slot == 'Z' {
		earlier = number("substr("+earlier+", 2, 2)", "0")
	}
	return library.FailIf(earlier+" > "+slotLimits[slot], "a field of the time is out of range", later)
}

// dateParts has DuckDB's name for each slot, the unit that it counts, and the date $1 with the slot set to $2.
var dateParts = map[byte]struct{ name, unit, set string }{
	'x': {"isoyear", "isoyear", "date_trunc('week', make_date($2, 1, 4)) + to_days(7 * least(week($1), week(make_date($2, 12, 28))) + isodow($1) - 8)"},
	'y': {"year", "year", "$1 + to_years($2 - year($1))"},
	'M': {"month", "month", "$1 + to_months($2 - month($1))"},
	'w': {"week", "week", "$1 + to_weeks($2 - week($1))"},
	'D': {"dayofyear", "day", "$1 + to_days($2 - dayofyear($1))"},
	'd': {"day", "day", "$1 + to_days($2 - day($1))"},
	'e': {"isodow", "day", "$1 + to_days($2 - isodow($1))"},
}

// dateFromSettings resolves fields that overlap, as Joda-Time does. It sets them from the largest to the
// smallest, truncating after each. Then it sets them all again, and truncates only after the pattern's smallest field.
func dateFromSettings(b *builder, settings []setting, hasClock bool) string {
	sorting.Stable(settings, func(a, b setting) int { return a.rank() - b.rank() })
	if settings[0].rank() > 1 {
		settings = slices.Insert(settings, 0, setting{'y', "2000"})
	}
	const step = "{'date': CAST($1 AS DATE), 'slot': '$2', 'value': CAST($3 AS BIGINT), 'truncate': $4}"
	steps := []string{fill(step, "'1970-01-01'", "", "0", "false")}
	for i, s := range slices.Concat(settings, settings) {
		if i < len(settings) && s.rank() == 1 {
			s.value = b.RejectIf(s.value+" NOT BETWEEN 2 AND "+strconv.Itoa(maxYear), b.Name+" of this year with overlapping fields", s.value)
		}
		truncates := i < len(settings) || i == 2*len(settings)-1 && !hasClock
		steps = append(steps, fill(step, "NULL", string(s.slot), s.value, strconv.FormatBool(truncates)))
	}
	return b.Fold("["+strings.Join(steps, ", ")+"]", func(state, next string) string {
		var branches strings.Builder
		for i, s := range settings {
			if i > 0 && settings[i-1].slot == s.slot {
				continue
			}
			part := dateParts[s.slot]
			date := fill(part.set, state+"['date']", next+"['value']")
			branches.WriteString(fill(" WHEN '$1' THEN $2", string(s.slot),
				library.FailIf(fill("$1($2) <> $3['value']", part.name, date, next), "a field of the date is out of range",
					fill("if($1['truncate'], date_trunc('$2', $3), $3)", next, part.unit, date))))
		}
		return fill(step, "CASE "+next+"['slot']"+branches.String()+" END", "", "0", "false")
	}) + "['date']"
}
