package executor

import (
	"fmt"
	"strings"
	"unicode"

	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/sqltype"
)

// keySink passes a result to the run's sink, and warns of the first value with a key that Athena would make lower
// case. It inspects the values, because any string column of an OpenX table may hold an object.
type keySink struct {
	run     *run
	types   []*sqltype.Type // see duckdb.Relation
	watched []watchedColumn // empty after the warning
}

type watchedColumn struct {
	index      int
	name       string
	json, maps bool // what its values may contain
}

func (k *keySink) Columns(columns []Column) error {
	for i, t := range k.types {
		c := watchedColumn{
			index: i, name: columns[i].Name,
			json: t.Contains(func(t *sqltype.Type) bool { return t.Has(sqltype.FoldedText) }),
			maps: t.Contains(func(t *sqltype.Type) bool { return t.Is(sqltype.Map) && t.Elements[0].Has(sqltype.FoldedKey) }),
		}
		if c.json || c.maps {
			k.watched = append(k.watched, c)
		}
	}
	return k.run.sink.Columns(columns)
}

func (k *keySink) Row(values []*string) error {
	for _, c := range k.watched {
		if v := values[c.index]; v != nil && c.hasCapitalKey(*v) {
			k.warn(c.name)
			break
		}
	}
	return k.run.sink.Row(values)
}

func (k *keySink) warn(column string) {
	k.watched = nil
	r := k.run
	r.stats.Warning = strings.TrimSpace(r.stats.Warning + fmt.Sprintf(" The column %.255q has keys with capitals. "+
		"Athena's OpenX SerDe makes keys lower case, unless their JSON is stored inside a string.", column))
	if r.Warn != nil {
		r.Warn(r.stats.Warning)
	}
}

func (c watchedColumn) hasCapitalKey(value string) bool {
	nested := strings.HasPrefix(value, "{") || strings.HasPrefix(value, "[")
	return nested && (c.json && hasCapitalJSONKey(value) || c.maps && hasCapitalMapKey(value))
}

// hasCapitalJSONKey looks for {"Key": or ,"Key": in a text. An object that is read as text has no white space,
// and JSON inside its strings has escaped quotes.
func hasCapitalJSONKey(text string) bool {
	for {
		before, after, found := strings.Cut(text, `":`)
		if !found {
			return false
		}
		start := strings.LastIndexByte(before, '"')
		isKey := start > 0 && (before[start-1] == '{' || before[start-1] == ',') && !strings.HasSuffix(before, `\`)
		if isKey && strings.ContainsFunc(before[start:], unicode.IsUpper) {
			return true
		}
		text = after
	}
}

// hasCapitalMapKey looks for a key with capitals in text such as {a=1, Key=2}. That form does not escape
// its values, so one that itself looks like an entry counts too.
func hasCapitalMapKey(text string) bool {
	var inKey, capital bool
	var previous rune
	for _, r := range text {
		switch {
		case r == '{', r == ' ' && previous == ',':
			inKey, capital = true, false
		case r == '=' && capital:
			return true
		case r == '=', r == '"':
			inKey, capital = false, false
		case inKey && unicode.IsUpper(r):
			capital = true
		}
		previous = r
	}
	return false
}
