//go:build release

package release

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/internal/freeport"
)

// script is a session at the command line. Each step has the exit code that the
// release gives it. LINES, COLUMNS and BACKUP stand for paths, and NOWHERE for an
// address without a listener.
var script = []struct {
	code int
	line string
}{
	{0, "stream create orders --shards 2 --output json"},
	{10, "stream create orders"},
	{9, "stream describe missing"},
	{2, "stream create orders --no-such-flag"},
	{2, "stream create orders --shards many"},
	{3, "stream list --endpoint NOWHERE"},
	{0, "put orders LINES --random-key --output json"},
	{0, "tail orders --from horizon --limit 1 --output json"},
	{0, "stream reshard orders --shards 4 --output json"},
	{0, "stream update orders --retention 48h --output json"},
	{0, "stream describe orders --output json"},
	{0, "stream list --output json"},
	{0, "group list orders --output json"},
	{0, "delivery create clicks --to lake/clicks/ --output json"},
	{0, "delivery put clicks LINES"},
	{0, "delivery describe clicks --output json"},
	{0, "delivery list --output json"},
	{0, "schema put shop.clicks COLUMNS --output json"},
	{0, "schema get shop.clicks --output json"},
	{0, "key create --user ann --output json"},
	{0, "key list --output json"},
	{0, "cluster status --output json"},
	{0, "backup BACKUP --output json"},
	{0, "delivery delete clicks"},
	{0, "stream delete orders"},
}

// TestScript runs the script with the released CLI and server, and again after
// upgrading the server, the CLI or both. The exit codes must stay the same, and
// the JSON output must keep its members and their types.
func TestScript(t *testing.T) {
	t.Parallel()
	released, current := releasedBinary(t), currentBinary(t)
	want := runScript(t, released, released)
	for name, binaries := range map[string][2]string{
		"released CLI and current server": {released, current},
		"current CLI and released server": {current, released},
		"current CLI and current server":  {current, current},
	} {
		t.Run(name, func(t *testing.T) {
			diffDocuments(want, runScript(t, binaries[0], binaries[1])).wantNone(t)
		})
	}
}

// runScript checks the script's exit codes and returns the types in its JSON output.
func runScript(t *testing.T, cli, server string) document {
	t.Helper()
	n := newNode(t, "server", "--bootstrap-expect", "1")
	n.start(server)
	defer n.stop()
	nowhere, err := freeport.Addr()
	check(t, err)
	lines, columns := filepath.Join(t.TempDir(), "lines.txt"), filepath.Join(t.TempDir(), "columns.txt")
	writeFile(t, lines, strings.Repeat("line\n", 100)) // enough random keys to reach both shards
	writeFile(t, columns, "id bigint\n")
	expand := strings.NewReplacer("LINES", lines, "COLUMNS", columns, "BACKUP", t.TempDir(), "NOWHERE", nowhere)
	output := document{}
	for _, step := range script {
		args := strings.Fields(step.line)
		for i := range args {
			args[i] = expand.Replace(args[i])
		}
		if !strings.Contains(step.line, "--endpoint") {
			args = append(args, "--endpoint", n.grpc)
		}
		r := run(t, cli, args...)
		if r.code != step.code {
			t.Errorf("runnel %s: exit code %d, want %d\n%s", step.line, r.code, step.code, r.stderr)
		} else if strings.Contains(step.line, "--output json") {
			output.add(t, fmt.Sprintf("output of %q", step.line), json.RawMessage(r.stdout))
		}
	}
	return output.types()
}
