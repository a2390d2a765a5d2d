package clusterdir

import (
	"os/exec"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	"github.com/runnel-io/runnel/cmd/runnel/internal/bundle"
)

// A shell reads the generated file as systemd does.
func TestEnvironmentKeepsValues(t *testing.T) {
	for line, want := range map[string]string{
		`A=plain # comment`:      "plain",
		"export A='$(x) `y` \\'": "$(x) `y` \\",
		`A="it's # here";`:       "it's # here",
		`A=a"b#c=d\n$HOME`:       `a"b#c=d\n$HOME`,
		`A=`:                     "",
	} {
		text, err := systemdEnvironment([]byte("# comment\r\n\r\n" + line + "\r\n"))
		if err != nil {
			t.Fatal(err)
		}
		if got, err := exec.CommandContext(t.Context(), "sh", "-c", string(text)+`printf %s "$A"`).Output(); err != nil || string(got) != want {
			t.Errorf("%s: got %q, %v; want %q", line, got, err, want)
		}
	}
	for _, line := range []string{"secret", "A = secret", "A= secret", `A="secret`, "A=\x00secret", "RUNNEL_AUTH=secret"} {
		if _, err := systemdEnvironment([]byte(line)); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: %v", line, err)
		}
	}
}

func FuzzEnvironment(f *testing.F) {
	f.Add("A=1\nexport B='2' # c\nC=\"\\\"")
	f.Fuzz(func(t *testing.T, text string) {
		out, _ := systemdEnvironment([]byte(text))
		for line := range strings.Lines(string(out)) {
			name, value, _ := strings.Cut(strings.TrimSuffix(line, "\"\n"), `="`)
			bare := strings.NewReplacer(`\\`, "", `\"`, "", `\$`, "", "\\`", "").Replace(value)
			if !assignment.MatchString(name+"=") || strings.ContainsAny(bare, "\\\"$`\n") {
				t.Errorf("%q gives the line %q", text, line)
			}
		}
	})
}

func FuzzSettingValue(f *testing.F) {
	for _, seed := range []string{"plain", " a ", "#a", "a ;b", `"a"`, `it's "a" # b`, "“a”", "a\u00a0", ""} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, value string) {
		var c configFile
		c.comment("A file that begins with text is not taken for another encoding.")
		if c.set("zone", value); c.err != nil || !utf8.ValidString(value) || strings.ContainsFunc(value, unicode.IsControl) {
			return
		}
		if cfg, _, err := bundle.LoadConfig("file", c.text); err != nil || cfg.Zone != value {
			t.Errorf("%q was read as %q: %v", value, cfg.Zone, err)
		}
	})
}

func FuzzHost(f *testing.F) {
	for _, seed := range []string{"10.0.0.1", "[::1]", "::ffff:10.0.0.1", "A.b.", "a:1,b", strings.Repeat("abcdefg.", 20) + "z"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		_, _, _ = parseBalancer(text)
		host, err := ParseHost(text)
		if err != nil {
			return
		}
		again, err := ParseHost(host)
		name := label(host)
		if err != nil || again != host || len(name) > 64 || strings.IndexAny(name, ".-") == 0 || strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789._-") != "" {
			t.Errorf("%q gives %q and %q, with the label %q: %v", text, host, again, name, err)
		}
	})
}
