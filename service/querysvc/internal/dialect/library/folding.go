package library

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/sqltype"
)

// This file applies sqltype.Folding to calls. JSON paths and map subscripts apply it in their own definitions.

var (
	// keyTests has the predicates that compare a key, and how each combines its results for the key's two spellings.
	keyTests = map[string]string{
		"=": "OR", "$in": "OR", "$like": "OR", "regexp_like": "OR", "starts_with": "OR", "contains": "OR", "arrays_overlap": "OR",
		"<>": "AND", "$distinct": "AND",
	}
	// Searches has the functions that look for their second argument in their first.
	Searches = []string{"$like", "regexp_like", "regexp_extract", "regexp_extract_all", "strpos"}
	// keyUses has the other predicates whose result depends on a key's spelling.
	keyUses   = []string{"$joins", "$between", "<", "<=", ">", ">=", "strpos", "array_position"}
	quotedKey = regexp.MustCompile(`"(\w+)"`)
)

// CallWith compiles a call of any function.
func (e *Env) CallWith(name string, clauses Clauses, args ...Value) (Value, error) {
	i := slices.IndexFunc(args, func(v Value) bool { return v.Lambda == nil && elementOf(v.Type).Has(sqltype.FoldedKey) })
	if keyTests[name] != "" && i >= 0 {
		// An equality of two columns stays plain, because DuckDB can hash only such a join.
		if !args[i].Volatile && (name != "=" || args[1-i].Constant != nil) {
			return e.testKey(name, args, i)
		}
		e.WarnOfKeys(args[i].Type)
	} else if i >= 0 && slices.Contains(keyUses, name) {
		e.WarnOfKeys(args[i].Type)
	}
	if slices.Contains(Searches, name) && len(args) > 1 && args[0].Lambda == nil && args[0].Type.Has(sqltype.FoldedText) && args[1].Constant != nil {
		args = slices.Clone(args)
		args[0].SQL = e.respellQuoted(args[0], *args[1].Constant)
	}
	return e.callWith(name, clauses, args...)
}

// WarnOfKeys adds a warning if a value that is used as it is spelled is a key, or an array of keys.
func (e *Env) WarnOfKeys(t *sqltype.Type) {
	if elementOf(t).Has(sqltype.FoldedKey) {
		e.Warn("The keys of a JSON map keep their letter case. Athena's OpenX SerDe makes them lower case; use lower(key) to get its result.")
	}
}

// NoteKey adds a key that is looked up to Keys. It is nil if it is not constant.
func (e *Env) NoteKey(key *string) {
	if key == nil {
		e.Keys = append(e.Keys, "")
	} else if IsLowerKey(*key) {
		e.Keys = append(e.Keys, *key)
	}
}

// QuotedKeys returns the lower-case keys that a pattern has in quotes.
func QuotedKeys(pattern string) (keys []string) {
	for _, m := range quotedKey.FindAllStringSubmatch(pattern, 16) {
		if IsLowerKey(m[1]) {
			keys = append(keys, m[1])
		}
	}
	return keys
}

// respellQuoted respells the keys that a pattern has in quotes, unless the text has them all as they are.
func (e *Env) respellQuoted(text Value, pattern string) string {
	keys := QuotedKeys(pattern)
	found := lists.Map(keys, func(key string) string { return "contains(" + text.SQL + ", " + Quote(keyText(key)) + ")" })
	if keys == nil || text.Volatile {
		return text.SQL
	}
	return "(CASE WHEN " + strings.Join(found, " AND ") + " THEN " + text.SQL + " ELSE " + e.Respell(text.SQL, keys...) + " END)"
}

func elementOf(t *sqltype.Type) *sqltype.Type {
	if t.Kind == sqltype.Array {
		return t.Elements[0]
	}
	return t
}

func (e *Env) testKey(name string, args []Value, i int) (Value, error) {
	exact, err := e.callWith(name, Clauses{}, args...)
	if err != nil {
		return exact, err
	}
	for _, other := range slices.Concat(args[:i], args[i+1:]) {
		e.NoteKey(other.Constant)
	}
	args = slices.Clone(args)
	if args[i].Type.Kind == sqltype.Array {
		args[i].SQL = e.LowerAll(args[i].SQL)
	} else {
		args[i].SQL = "lower(" + args[i].SQL + ")"
	}
	lower, err := e.callWith(name, Clauses{}, args...)
	exact.SQL = "(" + exact.SQL + " " + keyTests[name] + " " + lower.SQL + ")"
	return exact, err
}

// LowerAll returns a list of strings in lower case.
func (e *Env) LowerAll(list string) string {
	v := e.Variable()
	return "list_transform(" + list + ", lambda " + v + ": lower(" + v + "))"
}

// foldResult passes FoldedText on to text that is made from the arguments. A scalar in a document is a string, in
// which the SerDe changes nothing.
func (c *Call) foldResult(declared pattern) {
	if (c.Name == "lower" || c.Name == "upper") && c.Result.Folding != 0 {
		c.Result = c.Result.Rewrite(func(t *sqltype.Type) { t.Folding = 0 })
	}
	if len(declared.elements) == 1 {
		declared = declared.elements[0]
	}
	if declared.name != "varchar" && declared.name != "json" || c.Name == "json_extract_scalar" {
		return
	}
	for i, arg := range c.Args {
		if arg.Lambda == nil && c.Name != "lower" && c.Name != "upper" && c.Name != "typeof" {
			c.WarnOfKeys(arg.Type) // text that is made from a key has no mark
		}
		if (i == 0 || c.signature.variadic || c.Name == "||") && arg.Lambda == nil && elementOf(arg.Type).Has(sqltype.FoldedText) {
			c.Result = c.Result.Folded(sqltype.Varchar, sqltype.JSON)
		}
	}
}

// IsLowerKey reports whether a key is in lower case, and has other spellings.
func IsLowerKey(key string) bool { return key == strings.ToLower(key) && key != strings.ToUpper(key) }

// keyText returns a key as it is written in JSON text.
func keyText(key string) string {
	var out strings.Builder
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(key) // a string always encodes
	return strings.TrimSpace(out.String())
}

// Respell returns JSON text in which every spelling of the lower-case keys is replaced by that key.
func (e *Env) Respell(document string, keys ...string) string {
	for _, key := range keys {
		if e.NoteKey(&key); IsLowerKey(key) {
			document = "regexp_replace(" + document + ", " + Quote("(?i)"+regexp.QuoteMeta(keyText(key))+`\s*:`) + ", " +
				Quote(strings.ReplaceAll(keyText(key), `\`, `\\`)+":") + ", 'g')"
		}
	}
	return document
}
