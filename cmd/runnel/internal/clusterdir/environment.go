package clusterdir

import (
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/runnel-io/runnel/internal/config"
)

var (
	assignment      = regexp.MustCompile(`^(?:export\s+)?([A-Za-z_][A-Za-z0-9_]*)=(.*)$`)
	quotedValue     = regexp.MustCompile(`^(?:"([^"]*)"|'([^']*)');?(?:\s+#.*)?$`)
	trailingComment = regexp.MustCompile(`\s+#.*`)
	// systemd and a POSIX shell both read these escapes between double quotes.
	escapes = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "$", `\$`, "`", "\\`")
)

// systemdEnvironment converts a user's file of variables into an EnvironmentFile with the same values.
// Its errors quote no value, because values are secrets.
func systemdEnvironment(text []byte) ([]byte, error) {
	var out []byte
	for i, line := range strings.Split(string(text), "\n") {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		m := assignment.FindStringSubmatch(line)
		if m == nil || !utf8.ValidString(line) {
			return nil, fmt.Errorf("line %d: write NAME=VALUE, in UTF-8 and without spaces around the equals sign", i+1)
		}
		name, value := m[1], trailingComment.ReplaceAllString(m[2], "")
		if quoted := quotedValue.FindStringSubmatch(m[2]); quoted != nil {
			value = quoted[1] + quoted[2]
		} else if strings.IndexAny(value, `"' `) == 0 {
			return nil, fmt.Errorf("line %d: put one pair of quotes around the whole value of %s, directly after the equals sign", i+1, name)
		}
		switch {
		case strings.ContainsFunc(value, unicode.IsControl):
			return nil, fmt.Errorf("line %d: the value of %s contains a control character", i+1, name)
		case strings.HasPrefix(name, config.EnvPrefix):
			return nil, fmt.Errorf("line %d: %s would override a setting without being checked; use --set instead", i+1, name)
		}
		out = fmt.Appendf(out, "%s=\"%s\"\n", name, escapes.Replace(value))
	}
	return out, nil
}
