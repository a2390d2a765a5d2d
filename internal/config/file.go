package config

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/internal/lib/spelling"
	"github.com/runnel-io/runnel/internal/lib/textfile"
)

// maxFile limits the decoded size of a configuration file.
const maxFile = 1 << 20

// maxFileFaults limits the report about a file that is not a configuration at all.
const maxFileFaults = 20

// line is a setting in the configuration file.
type line struct {
	number  int
	text    string // the value
	literal string // everything after the equals sign, with quotes and comment
}

func (s *Settings) readFile(src Sources, others []string) (map[string]line, Faults) {
	if src.File == "" {
		return nil, nil
	}
	b, err := src.ReadFile(src.File)
	if src.FileOptional && errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, Faults{fmt.Errorf("read the configuration file: %w", err)}
	}
	if b, err = textfile.ReadAll(bytes.NewReader(b), maxFile); err != nil {
		return nil, Faults{fmt.Errorf("%s: %w", src.File, err)}
	}
	return parseFile(src.File, string(b), slices.Concat(s.names(), others, src.Known))
}

// yamlLine matches `name: value` and `name:`.
var yamlLine = regexp.MustCompile(`^([\w-]+)\s*:(\s.*)?$`)

func parseFile(file, text string, known []string) (map[string]line, Faults) {
	lines := map[string]line{}
	var faults Faults
	for i, l := range strings.Split(text, "\n") {
		l = strings.TrimSpace(l)
		if l == "" || isComment(l) {
			continue
		}
		if len(faults) == maxFileFaults {
			return lines, append(faults, fmt.Errorf("%s:%d: too many errors; the rest of the file was not checked", file, i+1))
		}
		fault := func(format string, args ...any) {
			faults = append(faults, fmt.Errorf("%s:%d: %w", file, i+1, fmt.Errorf(format, args...)))
		}
		name, literal, ok := strings.Cut(l, "=")
		name = strings.TrimSpace(name)
		value, err := parseValue(literal)
		switch first, again := lines[name]; {
		case l[0] == '[':
			fault("the file has no sections like %.60q: remove the line, and write one `name = value` per line", l)
		case yamlLine.MatchString(l):
			fault("the file is not YAML: write `%.60s = value`, with an equals sign", yamlLine.FindStringSubmatch(l)[1])
		case !ok:
			fault("write `name = value`, not %.60q", l)
		case !slices.Contains(known, name):
			fault("unknown setting %.60q%s", name, suggest(name, known))
		case again:
			fault("%s is already set in line %d", name, first.number)
		case err != nil:
			fault("%s: %w", name, err)
		default:
			lines[name] = line{i + 1, value, strings.TrimSpace(literal)}
		}
	}
	return lines, faults
}

func isComment(text string) bool { return text != "" && (text[0] == '#' || text[0] == ';') }

// trailingComment needs the space, so that URLs and passwords can contain # and ;.
var trailingComment = regexp.MustCompile(`\s[#;].*`)

// parseValue removes quotes and a trailing comment from the text after an equals sign. Quoted
// values have no escapes: a backslash is a backslash.
func parseValue(literal string) (string, error) {
	text := strings.TrimSpace(literal)
	if strings.IndexAny(text, "“”„‘’") == 0 {
		return "", errors.New(`the value has typographic quotes; use " or '`)
	}
	if text == "" || text[0] != '"' && text[0] != '\'' {
		return strings.TrimSpace(trailingComment.ReplaceAllString(literal, "")), nil
	}
	value, rest, closed := strings.Cut(text[1:], text[:1])
	if !closed {
		return "", fmt.Errorf("the closing %s is missing", text[:1])
	}
	if rest = strings.TrimSpace(rest); rest != "" && !isComment(rest) {
		return "", errors.New("text follows the closing quote; put one pair of quotes around the whole value")
	}
	return value, nil
}

// suggest names the setting that was probably meant.
func suggest(name string, names []string) string {
	const longest = 100 // distance takes quadratic time
	if len(name) > longest {
		return ""
	}
	name = strings.TrimPrefix(strings.TrimPrefix(name, "export "), EnvPrefix)
	name = strings.ReplaceAll(strings.ToLower(strings.TrimLeft(name, "-")), "_", "-")
	hint, least := "", 3
	for _, n := range names {
		if d := spelling.Distance(name, n); d < least {
			hint, least = fmt.Sprintf("; did you mean %q?", n), d
		}
	}
	return hint
}
