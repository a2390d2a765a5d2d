package copycommand

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// timePattern is a format string of Redshift, such as 'DD.MM.YYYY HH:MI:SS'.
type timePattern struct {
	text       string
	expression *regexp.Regexp // with a named group for each part
}

// patternElement is a word of a format string. A longer word comes before its prefixes.
type patternElement struct {
	word, part, expression string
}

const twoDigits = `\d\d`

var patternElements = []patternElement{
	{"YYYY", "year", `\d{4}`},
	{"YY", "year", twoDigits},
	{"MONTH", "month", `[a-z]{3,9}`},
	{"MON", "month", `[a-z]{3,9}`},
	{"MM", "month", twoDigits},
	{"DD", "day", twoDigits},
	{"HH24", "hour", twoDigits},
	{"HH12", "hour", twoDigits},
	{"HH", "hour", twoDigits},
	{"MI", "minute", twoDigits},
	{"SS", "second", twoDigits},
	{"AM", "meridiem", `[AP]M`},
	{"PM", "meridiem", `[AP]M`},
}

var (
	// Seconds may always have a fraction, and a time an offset, so a format string need not say so.
	impliedFraction = regexp.MustCompile(`SS\.(S+|MS|US|FF?\d?)`)
	impliedOffset   = regexp.MustCompile(` ?(OF|TZ|Z)$`)
)

func parseTimePattern(text string) (*timePattern, error) {
	const longest = 100
	if len(text) > longest {
		return nil, fmt.Errorf("a format has at most %d characters", longest)
	}
	rest := strings.ToUpper(strings.ReplaceAll(text, `"`, ""))
	rest = impliedOffset.ReplaceAllString(impliedFraction.ReplaceAllString(rest, "SS"), "")
	expression, has := "", map[string]bool{}
	afterNumber := false
	for rest != "" {
		element, ok := elementAt(rest)
		switch c := rest[0]; {
		case ok && has[element.part]:
			return nil, fmt.Errorf("it has the %s twice (MM is the month, MI the minute)", element.part)
		case ok:
			rest, has[element.part] = rest[len(element.word):], true
			next, _ := elementAt(rest)
			if element.expression == twoDigits && element.part != "year" && !afterNumber && !next.isNumber() {
				element.expression = `\d\d?` // separators make a leading zero optional
			}
			afterNumber = element.isNumber()
			if expression += "(?P<" + element.part + ">" + element.expression + ")"; element.part == "second" {
				expression += `(?:[.,](?P<fraction>\d+))?`
			}
		case strings.IndexByte("T -/.,:_", c) >= 0:
			expression, rest, afterNumber = expression+regexp.QuoteMeta(rest[:1]), rest[1:], false
		default:
			return nil, fmt.Errorf("cannot read %.20q; use 'auto', 'epochsecs', 'epochmillisecs', or YYYY, YY, MM, MON, DD, HH, HH12, MI, SS and AM", rest)
		}
	}
	switch {
	case !has["year"] || !has["month"] || !has["day"]:
		return nil, errors.New("it needs a year, a month and a day")
	case strings.Contains(strings.ToUpper(text), "HH12") && !has["meridiem"]:
		return nil, errors.New("HH12 needs AM or PM")
	case has["hour"]:
		expression += ` ?(?P<offset>` + offsetPattern + `)?`
	}
	compiled, err := regexp.Compile("(?i)^" + expression + "$")
	return &timePattern{text, compiled}, err
}

func elementAt(text string) (patternElement, bool) {
	i := slices.IndexFunc(patternElements, func(e patternElement) bool { return strings.HasPrefix(text, e.word) })
	if i < 0 {
		return patternElement{}, false
	}
	return patternElements[i], true
}

func (e patternElement) isNumber() bool { return strings.HasPrefix(e.expression, `\d`) }

func (p *timePattern) split(text string) (timeParts, error) {
	m := p.expression.FindStringSubmatch(text)
	if m == nil {
		return timeParts{}, fmt.Errorf("does not match %s", Literal(p.text))
	}
	part := func(name string) string {
		if i := p.expression.SubexpIndex(name); i >= 0 {
			return m[i]
		}
		return ""
	}
	return timeParts{
		year: part("year"), month: part("month"), day: part("day"), hour: part("hour"), minute: part("minute"), second: part("second"),
		fraction: part("fraction"), meridiem: part("meridiem"), offset: part("offset"),
	}, nil
}
