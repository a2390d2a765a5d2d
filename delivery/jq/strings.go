package jq

import (
	"strings"
	"unicode/utf8"
)

func stringBuiltins() map[string]builtin {
	return map[string]builtin{
		"tostring/0": ofInput(func(m *machine, in any) (any, error) { return m.toString(in), nil }),
		"tojson/0":   ofInput(func(m *machine, in any) (any, error) { return m.toJSON(in), nil }),
		"fromjson/0": ofInput(fromJSON),
		"tonumber/0": ofInput(toNumber),
		"utf8bytelength/0": ofInput(func(m *machine, in any) (any, error) {
			if s, ok := in.(string); ok {
				return float64(len(s)), nil
			}
			return nil, m.mismatch(in, "only strings have UTF-8 byte length")
		}),
		"format/1": withArgument(func(m *machine, in, name any) (any, error) {
			if s, ok := name.(string); ok {
				return m.format(s, in)
			}
			return nil, m.mismatch(name, "is not a valid format")
		}),
		"explode/0":        ofInput(explode),
		"implode/0":        ofInput(implode),
		"ascii_downcase/0": changeCase('A', 'Z'),
		"ascii_upcase/0":   changeCase('a', 'z'),
		"ltrimstr/1":       trim(strings.TrimPrefix),
		"rtrimstr/1":       trim(strings.TrimSuffix),
		"startswith/1":     affix("startswith", strings.HasPrefix),
		"endswith/1":       affix("endswith", strings.HasSuffix),
		"join/1":           withArgument(join),
		"split/1": withArgument(func(m *machine, in, separator any) (any, error) {
			if s, sep, ok := both[string](in, separator); ok {
				return m.split(s, sep), nil
			}
			return nil, m.throw("split input and separator must be strings")
		}),
	}
}

func fromJSON(m *machine, in any) (any, error) {
	s, ok := in.(string)
	if !ok {
		return nil, m.mismatch(in, "only strings can be parsed")
	}
	v, err := m.decode(s)
	if err != nil {
		return nil, m.throw("%v (while parsing '%.100s')", err, s)
	}
	return v, nil
}

func toNumber(m *machine, in any) (_ any, err error) {
	v := in
	if _, ok := in.(string); ok {
		if v, err = fromJSON(m, in); err != nil {
			return nil, err
		}
	}
	if _, ok := v.(float64); !ok {
		return nil, m.mismatch(in, "cannot be parsed as a number")
	}
	return v, nil
}

func explode(m *machine, in any) (any, error) {
	s, ok := in.(string)
	if !ok {
		return nil, m.throw("explode input must be a string")
	}
	var codes []any
	for _, r := range s {
		codes = m.push(codes, float64(r))
	}
	return codes, nil
}

func implode(m *machine, in any) (any, error) {
	codes, ok := in.([]any)
	if !ok {
		return nil, m.throw("implode input must be an array")
	}
	t := text{m: m}
	for _, code := range codes {
		f, ok := code.(float64)
		if !ok {
			return nil, m.mismatch(code, "is not a code point")
		}
		t.write(string(rune(toInt(f))))
	}
	return t.String(), nil
}

// changeCase flips the case of the letters from first to last.
func changeCase(first, last byte) builtin {
	return ofInput(func(m *machine, in any) (any, error) {
		s, ok := in.(string)
		if !ok {
			return nil, m.throw("explode input must be a string")
		}
		m.alloc(2 * len(s))
		b := []byte(s)
		for i, c := range b {
			if c >= first && c <= last {
				b[i] ^= 'a' - 'A'
			}
		}
		return string(b), nil
	})
}

func trim(cut func(s, affix string) string) builtin {
	return withArgument(func(m *machine, in, arg any) (any, error) {
		s, affix, ok := both[string](in, arg)
		if !ok {
			return in, nil
		}
		m.scan(len(affix))
		return cut(s, affix), nil
	})
}

func affix(name string, has func(s, affix string) bool) builtin {
	return withArgument(func(m *machine, in, arg any) (any, error) {
		s, affix, ok := both[string](in, arg)
		if !ok {
			return nil, m.throw("%s() requires string inputs", name)
		}
		m.scan(len(affix))
		return has(s, affix), nil
	})
}

func join(m *machine, in, separator any) (any, error) {
	values, err := m.elements(in)
	if err != nil {
		return nil, err
	}
	pieces := []any{""}
	for i, v := range values {
		if i > 0 {
			pieces = m.push(pieces, separator)
		}
		switch v.(type) {
		case bool, float64:
			v = m.toJSON(v)
		}
		pieces = m.push(pieces, v)
	}
	return m.sum(pieces)
}

func (m *machine) split(s, separator string) (parts []any) {
	for s != "" {
		_, end := utf8.DecodeRuneInString(s)
		if separator != "" {
			if end = m.search(s, separator); end < 0 {
				return m.push(parts, s)
			}
		}
		parts = m.push(parts, s[:end])
		if s = s[end+len(separator):]; s == "" && separator != "" {
			parts = m.push(parts, "")
		}
	}
	return parts
}

// offsets returns where sub occurs in s. jq 1.6 counts bytes here, and skips overlapping occurrences.
func (m *machine) offsets(s, sub string) (found []any) {
	for from := 0; sub != ""; from += len(sub) {
		i := m.search(s[from:], sub)
		if i < 0 {
			break
		}
		from += i
		found = m.push(found, float64(from))
	}
	return found
}
