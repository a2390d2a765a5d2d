//go:build faults

package mirror

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/internal/testkit/processes"
)

// runbook runs the "sh" blocks of a page of the manual, as one operator in one shell would.
type runbook struct {
	t       testing.TB
	dir     string // the working directory
	shell   processes.Program
	scripts map[string]string // by heading
	pending map[string]string // the scripts that have not run
}

// openRunbook reads a page of docs/operations/mirrors. replacements are pairs of a text in the page, such as an
// address, and the test's own. The test fails unless each of them occurs, and it follows every section that
// has commands.
func openRunbook(t testing.TB, page string, runnel processes.Program, replacements ...string) *runbook {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("..", "..", "docs", "operations", "mirrors", page))
	must(t, err)
	for pair := range slices.Chunk(replacements, 2) {
		if !strings.Contains(string(text), pair[0]) {
			t.Fatalf("%s does not contain %q", page, pair[0])
		}
	}
	b := &runbook{t: t, dir: t.TempDir(), scripts: scriptsOf(strings.NewReplacer(replacements...).Replace(string(text)))}
	b.pending = maps.Clone(b.scripts)

	bin := t.TempDir()
	must(t, os.Symlink(runnel.Binary, filepath.Join(bin, "runnel")))
	b.shell = runnel.With("PATH="+bin+":"+os.Getenv("PATH"), "BASH_ENV="+filepath.Join(bin, "exports"))
	b.shell.Binary = "bash"
	t.Cleanup(func() {
		if len(b.pending) > 0 && !t.Failed() {
			t.Errorf("%s has commands that the test did not run, under %q", page, slices.Sorted(maps.Keys(b.pending)))
		}
	})
	return b
}

func scriptsOf(page string) map[string]string {
	scripts := map[string]string{}
	var heading, fence string
	for line := range strings.Lines(page) {
		switch text := strings.TrimSpace(line); {
		case fence != "" && text == "```":
			fence = ""
		case fence == "```sh":
			scripts[heading] += line
		case fence != "":
		case strings.HasPrefix(text, "```"):
			fence = text
		case strings.HasPrefix(line, "#"):
			heading = strings.TrimLeft(text, "# ")
		}
	}
	return scripts
}

// follow runs the commands under a heading, which must all succeed, and returns their standard output.
// Exported variables carry over to the next call.
func (b *runbook) follow(heading string) string {
	b.t.Helper()
	return b.run(heading, b.take(heading))
}

// take returns the commands under a heading, which the caller must run.
func (b *runbook) take(heading string) string {
	b.t.Helper()
	script, ok := b.scripts[heading]
	if !ok {
		b.t.Fatalf("the runbook has no commands under %q", heading)
	}
	delete(b.pending, heading)
	return script
}

func (b *runbook) run(heading, script string) string {
	b.t.Helper()
	r := b.shell.Run(b.t, "--norc", "-euo", "pipefail", "-c", "cd \"$0\"\n"+script+`export -p >"$BASH_ENV"`, b.dir)
	must(b.t, r.Err())
	b.t.Logf("%s\n%s%s", heading, r.Stdout, r.Stderr)
	return r.Stdout
}
