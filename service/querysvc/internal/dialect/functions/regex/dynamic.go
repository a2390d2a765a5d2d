package regex

import (
	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/functions/internal/emit"
	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/library"
)

// The patterns that both engines read alike. Patterns that are known only at run time are limited to these.
const (
	commonEscape     = `\\[dDwWsStnrf[:punct:] ]|\\p\{(?:L|Lu|Ll|N|Nd)\}`
	commonCode       = `\\x[0-7][[:xdigit:]]`
	commonMember     = `(?:[^\\\[\]^-]|` + commonCode + `)`
	commonClass      = `\[\^?-?(?:` + commonMember + `(?:-` + commonMember + `)?|` + commonEscape + `)+-?\]`
	commonCount      = `(?:0|[1-9]\d{0,2})`
	commonQuantifier = `(?:[*+?]|\{` + commonCount + `(?:,` + commonCount + `?)?\})\??`
	commonItem       = `(?:[^\\\[(|^$*+?{]|` + commonEscape + `|` + commonCode + `|` + commonClass + `)(?:` + commonQuantifier + `)?`
	commonPattern    = `^(?:\(\?[is]+\))?(?:` + commonItem + `|\((?:\?:)?|[|^$]|\\[bAz])*$`
)

// classIntersection finds an exception to commonPattern: within a class, only Trino reads && as an operator.
const classIntersection = `\[(?s:.*)&&`

// buildDynamic builds a call whose pattern is not a constant. That pattern can contain line breaks,
// so a dot in an expression that inspects it must match them.
func buildDynamic(b *emit.Builder) string {
	const (
		// A repeated group is safe if it ends with a character that it needs, and has no alternatives.
		emptyLoop = ` OR regexp_matches($2, '(?s)(?:[*?}()^$]|\\[bAz]|\|.*)\)[*+{]')`
		// Only a pattern without these matches the empty string wherever it is tried.
		assertions = `regexp_matches($2, '(?:^|[^\[])\^|\$|\\[bAz]')`
		emptyMatch = " OR list_contains(regexp_extract_all($1, $2), '')"
	)
	doubt := `contains($2, '$') AND suffix($1, chr(10)) OR contains($1, chr(11)) ` +
		`OR regexp_matches($2, '(?s)` + classIntersection + `|^\(\?s*i.*(?:\[.*\\[DSW]|\\[px])|\{.*\)\{') ` +
		`OR strlen($1 || $2) <> length($1 || $2) AND regexp_matches($2, '\\[bp]|^\(\?s*i|[?}|]\)*(?:\$|\\z)')`
	groups := b.Template(`length(regexp_replace($2, '\\.|\[(?:\\.|[^\]])*\]|\(\?|[^(]', '', 'g'))`)
	all := b.Template("regexp_extract_all($1, $2)")
	if len(b.Args) == 3 && b.Args[2].Lambda == nil && b.Args[2].Type.IsInteger() {
		all = b.FailIf(b.Arg(2)+" NOT BETWEEN 0 AND "+groups, noSuchGroup, b.Template("regexp_extract_all($1, $2, CAST($3 AS INTEGER))"))
	}
	var sql string
	switch {
	case b.Name == "regexp_like":
		sql = b.Template("regexp_matches($1, $2)")
	case b.Name == "regexp_extract":
		sql, doubt = all+"[1]", doubt+emptyLoop
	case b.Name == "regexp_extract_all":
		sql, doubt = all, doubt+emptyLoop+emptyMatch+" AND "+assertions
	case b.Name == "regexp_count":
		sql, doubt = "len("+all+")", doubt+emptyLoop+emptyMatch+" AND "+assertions
	case b.Name == "regexp_split":
		sql, doubt = splitAtMatches(b, b.Arg(1)), doubt+emptyLoop+emptyMatch
	case b.Name == "regexp_position" || len(b.Args) == 3 && b.Args[2].Lambda != nil:
		return b.Stop(library.Unsupported("%s with a pattern that is not a constant", b.Call))
	case len(b.Args) == 2:
		sql, doubt = b.Template("regexp_replace($1, $2, '', 'g')"), doubt+emptyLoop
	default:
		sql, doubt = replaceDynamic(b, b.Arg(1), groups), doubt+emptyLoop+emptyMatch+" AND $3 <> ''"
	}
	// Some of DuckDB's functions ignore an invalid pattern. regexp_matches does not.
	if b.Name != "regexp_like" {
		sql = b.Template("CASE WHEN regexp_matches(substr($1, 1, 0), $2) IS NOT NULL THEN ") + sql + " END"
	}
	return b.RejectIf("if(NOT "+emit.Matches(b.Arg(1), commonPattern)+", true, "+b.Template(doubt)+")",
		"this regular expression, unless it is written as a constant,", sql)
}

// replaceDynamic translates the replacement at run time, given the number of groups.
func replaceDynamic(b *emit.Builder, pattern, groups string) string {
	pieces := b.Map(b.Template(`regexp_extract_all($3, '(?s)\\.|\$\d|[^\\$]+|.')`), func(p string) string {
		return library.FailIf(b.SQL(`$1 IN ('$', '\') OR prefix($1, '$') AND TRY_CAST($1[2] AS INTEGER) > $2`, p, groups), b.Name+": "+badReplacement,
			b.SQL(`CASE WHEN prefix($1, '$') THEN '\' || $1[2] WHEN prefix($1, '\') AND $1 <> '\\' THEN $1[2] ELSE $1 END`, p))
	})
	return b.RejectIf(b.SQL(`regexp_matches($1, '\$(?:\{|0\d)') OR $2 > 9 AND regexp_matches($1, '\$\d\d')`, b.Arg(2), groups),
		"a group's name or a two-digit number in a replacement that is not a constant",
		b.NullOnNull(b.SQL("if(regexp_matches($1, $2), regexp_replace($1, $2, $3, 'g'), $1)", b.Arg(0), pattern, emit.Join(pieces))))
}
