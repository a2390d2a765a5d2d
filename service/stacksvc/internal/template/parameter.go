package template

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/runnel-io/runnel/internal/lib/regex"
)

// MaxParameterBytes limits the value of a parameter, as on AWS.
const MaxParameterBytes = 4096

// Parameter is an entry of the section Parameters.
type Parameter struct {
	Type, Description string
	Default           *string
	NoEcho            bool
	AllowedValues     []string

	pattern, constraint                      string
	minLength, maxLength, minValue, maxValue float64
}

// Argument is the value of a parameter. The JSON encoding is a stored format.
type Argument struct {
	Value string `json:"value"`
	// Resolved is what Value names in SSM, if the parameter has such a type.
	Resolved *string `json:"resolved,omitempty"`
	Secret   bool    `json:"secret,omitempty"`
}

func (r *reader) parameter(value any, path []string) Parameter {
	members := r.object(value, path, "Type", "Default", "Description", "NoEcho", "AllowedValues", "AllowedPattern",
		"ConstraintDescription", "MinLength", "MaxLength", "MinValue", "MaxValue")
	text := func(key string) string { return r.text(members, path, key) }
	bound := func(key string, sign int) float64 {
		if members[key] == nil {
			return math.Inf(sign)
		}
		n, err := strconv.ParseFloat(text(key), 64)
		if err != nil {
			r.Addf(append(path, key), "must be a number")
		}
		return n
	}
	p := Parameter{
		Type: text("Type"), Description: text("Description"), AllowedValues: r.texts(members, path, "AllowedValues"),
		NoEcho:  !slices.Contains([]string{"", "false", "no", "off"}, strings.ToLower(text("NoEcho"))),
		pattern: text("AllowedPattern"), constraint: text("ConstraintDescription"),
		minLength: bound("MinLength", -1), maxLength: bound("MaxLength", 1), minValue: bound("MinValue", -1), maxValue: bound("MaxValue", 1),
	}
	if members["Default"] != nil {
		p.Default = new(text("Default"))
	}
	if p.Type != "String" && p.Type != "Number" && !p.isList() && !strings.HasPrefix(p.Type, "AWS::") {
		r.Addf(append(path, "Type"), "must be String, Number, CommaDelimitedList, List<Number> or one of AWS's parameter types")
	}
	return p
}

// FromSSM reports whether the parameter's value is the name of an SSM parameter that Ref resolves.
func (p Parameter) FromSSM() bool { return strings.HasPrefix(p.Type, "AWS::SSM::Parameter::Value<") }

func (p Parameter) isList() bool {
	return strings.Contains(p.Type, "List<") || strings.Contains(p.Type, "CommaDelimitedList")
}

func splitList(text string) []string {
	items := strings.Split(text, ",")
	for i := range items {
		items[i] = strings.TrimSpace(items[i])
	}
	return items
}

// Check returns an error if a value violates the parameter's constraints. The error does not quote the value.
func (p Parameter) Check(value string) error {
	if len(value) > MaxParameterBytes {
		return problemf("the value exceeds %d bytes", MaxParameterBytes)
	}
	items := []string{value}
	if p.isList() && !p.FromSSM() {
		items = splitList(value)
	}
	matches, err := matchesAll(p.pattern, items)
	switch {
	case err != nil:
		return At(err, "AllowedPattern")
	case !matches:
		return p.violated("must match the pattern %.200s", p.pattern)
	}
	for _, item := range items {
		length := float64(utf8.RuneCountInString(item))
		number, err := strconv.ParseFloat(item, 64)
		switch numeric := p.Type == "Number" || p.Type == "List<Number>"; {
		case len(p.AllowedValues) > 0 && !slices.Contains(p.AllowedValues, item):
			return p.violated("must be one of the AllowedValues")
		case length < p.minLength:
			return p.violated("must have at least %v characters", p.minLength)
		case length > p.maxLength:
			return p.violated("must have at most %v characters", p.maxLength)
		case numeric && (err != nil || math.IsNaN(number) || math.IsInf(number, 0)):
			return p.violated("must be a number")
		case numeric && number < p.minValue:
			return p.violated("must be at least %v", p.minValue)
		case numeric && number > p.maxValue:
			return p.violated("must be at most %v", p.maxValue)
		}
	}
	return nil
}

func (p Parameter) violated(format string, args ...any) error {
	problem := problemf("the value "+format, args...)
	if p.constraint != "" {
		problem.Message += fmt.Sprintf(" (%.500s)", p.constraint)
	}
	return problem
}

// matchesAll reports whether a pattern, in Java's syntax, matches the whole of each item.
func matchesAll(pattern string, items []string) (bool, error) {
	if pattern == "" {
		return true, nil
	}
	compiled, err := regex.Compile(`\A(?:` + pattern + `)\z`)
	if err != nil {
		return false, err
	}
	const maxSteps = 1 << 20
	var matcher regex.Matcher
	steps := 0
	for _, item := range items {
		if found, err := matcher.Find(compiled, item); !found {
			return false, err
		}
		if steps += matcher.TakeSteps(); steps > maxSteps {
			return false, regex.ErrTooExpensive
		}
	}
	return true, nil
}
