package catalog

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/runnel-io/runnel/internal/lake/hive"
)

// sqlTypes are the Hive types with their spellings in other databases.
var sqlTypes = map[string][]string{
	"boolean":   {"bool"},
	"tinyint":   {"byte"},
	"smallint":  {"int2", "int16", "short", "smallserial"},
	"int":       {"integer", "int4", "int32", "mediumint", "serial"},
	"bigint":    {"int8", "int64", "long", "bigserial"},
	"float":     {"real", "float4", "float32"},
	"double":    {"float8", "float64"},
	"decimal":   {"numeric", "number", "dec"},
	"string":    {"text", "tinytext", "mediumtext", "longtext", "clob", "uuid", "json", "jsonb"},
	"char":      {"character", "nchar"},
	"varchar":   {"nvarchar", "varchar2"},
	"binary":    {"varbinary", "bytea", "bytes", "blob"},
	"date":      nil,
	"timestamp": {"timestamptz", "timestamp_ntz", "datetime", "datetime2"},
}

// unsignedTypes are the types that hold every value of an unsigned integer.
var unsignedTypes = map[string]string{"tinyint": "smallint", "smallint": "int", "int": "bigint", "bigint": "decimal(20,0)"}

// maxTypeDepth is the depth to which conversion supports types.
const maxTypeDepth = 32

var errTypeDepth = fmt.Errorf("the type is nested deeper than %d levels", maxTypeDepth)

// dataType reads a type and returns it as Hive writes it.
func (p *ddl) dataType(depth int) (kind string, err error) {
	if depth > maxTypeDepth {
		return "", errTypeDepth
	}
	switch word := p.word(); word {
	case "":
		return "", p.expected("a type such as bigint or decimal(10,2)")
	case "array", "map", "struct", "row", "uniontype":
		kind, err = p.nestedType(word, depth+1)
	default:
		kind, err = p.simpleType(word)
	}
	for err == nil && p.take("[]") {
		if depth++; depth > maxTypeDepth {
			return "", errTypeDepth
		}
		kind = "array<" + kind + ">"
	}
	return kind, err
}

// list reads items that are separated by commas, up to a closing bracket.
func (p *ddl) list(closing string, item func() (string, error)) (items []string, err error) {
	p.nesting++
	defer func() { p.nesting-- }()
	for more := true; more; more = p.take(",") {
		next, err := item()
		if err != nil {
			return nil, err
		}
		items = append(items, next)
	}
	if !p.take(closing) {
		return nil, p.expected(fmt.Sprintf("a comma or %q", closing))
	}
	return items, nil
}

func (p *ddl) nestedType(word string, depth int) (string, error) {
	closing := ">"
	if p.take("(") {
		closing = ")"
	} else if !p.take("<") {
		return "", p.expected(`"<" after ` + word)
	}
	item := func() (string, error) {
		kind, _, err := p.definition(depth)
		return kind, err
	}
	if word == "struct" || word == "row" {
		names := map[string]bool{}
		word, item = "struct", func() (string, error) { return p.field(names, depth) }
	}
	items, err := p.list(closing, item)
	switch {
	case err != nil:
		return "", err
	case word == "array" && len(items) != 1:
		return "", errors.New("an array has one type, as in array<string>")
	case word == "map" && (len(items) != 2 || strings.Contains(items[0], "<")):
		return "", errors.New("a map has a simple type for its keys and a type for its values, as in map<string,int>")
	}
	return word + "<" + strings.Join(items, ",") + ">", nil
}

// field reads a field of a struct. The name keeps its case, which a case-sensitive reader needs.
func (p *ddl) field(names map[string]bool, depth int) (string, error) {
	const signs = "<>(),:"
	name, err := p.name(signs)
	if err != nil {
		return "", err
	}
	if names[strings.ToLower(name)] {
		return "", fmt.Errorf("the struct has the field %.100q twice", name)
	}
	names[strings.ToLower(name)] = true
	p.take(":")
	kind, _, err := p.definition(depth)
	if err != nil {
		return "", fmt.Errorf("field %.100q: %w", name, err)
	}
	if back := (ddl{rest: name}); !back.isPlainName(signs) {
		name = "`" + strings.ReplaceAll(name, "`", "``") + "`"
	}
	return name + ":" + kind, nil
}

// isPlainName reports whether the rest of the text reads as one name without quotes.
func (p *ddl) isPlainName(stops string) bool {
	whole := p.rest
	name, err := p.name(stops)
	return err == nil && name == whole && !strings.HasPrefix(whole, "/*")
}

func hiveName(word string) (string, bool) {
	for name, others := range sqlTypes {
		if word == name || slices.Contains(others, word) {
			return name, true
		}
	}
	return "", false
}

func (p *ddl) simpleType(word string) (string, error) {
	name, known := hiveName(word)
	switch {
	case !known:
		return "", fmt.Errorf("unknown type %.50q; use boolean, tinyint, smallint, int, bigint, float, double, decimal(p,s), string, char(n), varchar(n), "+
			"binary, date, timestamp, array<>, map<> or struct<>, and put a name with spaces in backquotes", word)
	case name == "double":
		p.keywords("precision")
	case name == "char" && p.keywords("varying"):
		name = "varchar"
	}
	var sizes []string
	if p.take("(") {
		var err error
		if sizes, err = p.list(")", p.size); err != nil {
			return "", err
		}
	}
	if wider, ok := unsignedTypes[name]; ok && p.keywords("unsigned") {
		return wider, nil
	}
	if name == "timestamp" && !p.keywords("with time zone") {
		p.keywords("without time zone")
	}
	if name == "decimal" && word != name && sizes == nil { // it would become decimal(10,0), and round every value
		return "", fmt.Errorf("%s needs a precision and a scale, as in %[1]s(18,2)", word)
	}
	return sized(name, sizes)
}

func (p *ddl) size() (string, error) {
	word := p.word()
	if _, err := strconv.ParseUint(word, 10, 32); err != nil && word != "max" {
		return "", fmt.Errorf("the size %.20q of a type is not a number", word)
	}
	return word, nil
}

// sized applies the numbers in parentheses. Hive has none for a display width or the precision of
// a timestamp, so they are dropped.
func sized(name string, sizes []string) (string, error) {
	const floatBits = 24
	switch {
	case name == "varchar" && (sizes == nil || sizes[0] == "max"):
		return "string", nil
	case name == "char" && sizes == nil:
		return "", errors.New("char needs a length, as in char(2)")
	case sizes == nil:
		return name, nil
	case name == "decimal" || name == "char" || name == "varchar":
		name += "(" + strings.Join(sizes, ",") + ")"
		_, err := hive.Parse(name)
		return name, err
	}
	if bits, _ := strconv.Atoi(sizes[0]); name == "float" && bits > floatBits {
		return "double", nil
	}
	return name, nil
}
