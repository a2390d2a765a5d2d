//go:build release

package release

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/testkit/freeport"
	"github.com/runnel-io/runnel/internal/testkit/processes"
)

// step is a command line, and the exit code that the release gives it. LINES, COLUMNS, CODE, TEMPLATE and
// BACKUP stand for paths, NOWHERE for an address without a listener, and "_" for a space within an argument.
type step struct {
	code int
	line string
}

// script is a session with the commands of every release.
var script = []step{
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

// servicesScript is a session with the commands that came with format version 5. It begins with the
// services of a dataset named "shop", because the CLI cannot create tables and objects.
var servicesScript = []step{
	{0, "stream create jobs --mode on-demand"},
	{0, "queue create work --stream jobs --max-receives 1"},
	{10, "queue create work --stream jobs"},
	{9, "queue describe missing"},
	{0, "put jobs LINES --random-key"},
	{0, "queue update work --visibility-timeout 1h"},
	{0, "queue receive work --limit 1 --wait 20s --ack --output json"},
	{0, "queue describe work --output json"},
	{0, "queue list --output json"},
	{0, "queue restore shop-queue --all"},
	{10, "stream delete jobs"},
	{0, "queue delete work"},

	{0, "table list --output json"},
	{0, "table describe shop-table --output json"},
	{0, "table get shop-table customer-1 11 --output json"},
	{9, "table get shop-table customer-1 99"},
	{0, "table scan shop-table --index global --limit 1 --output json"},

	{0, "bucket list --output json"},
	{0, "bucket ls shop-lake/events/ --recursive --output json"},
	{0, "bucket stat shop-lake/events/round=1/part.json --output json"},
	{0, "bucket cat shop-lake/events/round=1/part.json"},
	{9, "bucket cat shop-lake/missing"},

	{0, "sql SELECT_STREAM_*_FROM_\"shop-sales\" --no-follow --limit 1 --output json"},
	{2, "sql SELECT_FROM"},
	{0, "app discover shop-sales --from horizon --output json"},
	{0, "app create copy --source shop-sales --sql SELECT_STREAM_*_FROM_\"shop-sales\" --to jobs"},
	{0, "app describe copy --output json"},
	{0, "app start copy"},
	{0, "app stop copy"},
	{0, "app update copy --description copies"},
	{0, "app delete copy"},
	{9, "app describe copy"},
	{0, "app stop shop-application"},
	{0, "app list --output json"},

	{0, "function deploy print CODE --runtime " + functionRuntime + " --handler app.handler --timeout 1m --memory 256 --output json"},
	{0, "function invoke print {}"},
	{9, "function invoke missing {}"},
	{0, "function logs shop-function --lines 1 --output json"},
	{0, "function trigger set print jobs --enabled off --output json"},
	{0, "function trigger list print --output json"},
	{0, "function describe print --output json"},
	{0, "function list --output json"},
	{0, "function trigger delete print jobs"},
	{0, "function delete print"},

	{0, "chart save Sales SELECT_1 --type bar"},
	{0, "chart list --output json"},
	{0, "chart delete Sales"},
	{9, "chart delete Sales"},

	{0, "delivery create clicks --to lake/clicks/"},
	{0, "delivery pause clicks"},
	{0, "delivery status clicks --output json"},
	{0, "delivery resume clicks"},
	{0, "delivery assign-bucket other 222222222222"},
}

// thirdScript continues servicesScript with the commands that came with the third release.
var thirdScript = []step{
	{0, "stream create packed --shards 1 --compression small --output json"},
	{0, "stream update packed --compression none --output json"},
	{0, "cap stream packed --size 1GiB --when-full expire --output json"},
	{0, "cap account 222222222222 --regions us-east-1 --output json"},
	{0, "cap list --output json"},
	{2, "cap stream packed --size much"},
	{0, "backup BACKUP"},
	{0, "stream restore packed BACKUP --as unpacked --output json"},
	{0, "cluster verify --output json"},
	{0, "cluster resume --dry-run --output json"},

	{0, "mirror list --output json"},
	{0, "mirror status shop-mirror --output json"},
	{9, "mirror status missing"},
	{0, "mirror accept-gaps shop-mirror"},
	{0, "mirror promote shop-mirror --force --yes --output json"},
	{0, "mirror delete shop-mirror"},

	{0, "job list --output json"},
	{0, "job list shop-job --output json"},
	{0, "job run CODE/app.py --role shop-role"},
	{0, "job logs app"},
	{9, "job logs missing"},

	{0, "video create gate --retention 48h"},
	{10, "video create gate"},
	{0, "video list --output json"},
	{0, "video list shop-video --output json"},
	{0, "video delete gate"},

	{0, "env --syntax json"},
	{0, "stack check TEMPLATE --output json"},
}

// TestScript runs the script with the released CLI and server, and again after
// upgrading the server, the CLI or both. The exit codes must stay the same, and
// the JSON output must keep its members and their types.
func TestScript(t *testing.T) { forEachRelease(t, testScript) }

func testScript(t *testing.T, r release) {
	want := listOf(t, r, "output.json", func() document { return runScripts(t, r, binaries{cli: r.program(t), server: r.program(t)}) })
	for name, choose := range map[string]func(*testing.T) binaries{
		"released CLI and upgraded server": func(t *testing.T) binaries {
			return binaries{cli: r.program(t), server: currentProgram(t), founder: r.program(t)}
		},
		"released CLI and current server": func(t *testing.T) binaries {
			b := binaries{cli: r.program(t), server: currentProgram(t)}
			if r.format < metadata.ProgramVersion {
				b.backupReader = currentProgram(t)
			}
			return b
		},
		"current CLI and released server": func(t *testing.T) binaries { return binaries{cli: currentProgram(t), server: r.program(t)} },
		"current CLI and current server":  func(t *testing.T) binaries { return binaries{cli: currentProgram(t), server: currentProgram(t)} },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			diffDocuments(want, runScripts(t, r, choose(t))).wantNone(t)
		})
	}
}

// binaries says which binary has which part in a run of the scripts.
type binaries struct {
	cli, server processes.Program
	// founder, if set, creates the server's data, which then keeps the founder's format version.
	founder processes.Program
	// backupReader is set if the data has a newer format version than cli supports. "stream restore" decodes the backup
	// itself, so cli must reject it. backupReader then repeats the step.
	backupReader processes.Program
}

func (b binaries) start(n *node) {
	n.t.Helper()
	if b.founder.Binary != "" {
		n.start(b.founder)
		n.Stop()
	}
	n.start(b.server)
}

// unreadableBackup matches a released CLI's errors for newer metadata. The CLI reads the streams before the version,
// and takes a deleted stream that is kept for undo for a second one of the same name.
var unreadableBackup = regexp.MustCompile(`uses format version \d+|stream incarnations \d+ and \d+ are both named`)

// run runs one command line with the given environment.
func (b binaries) run(t *testing.T, env, args []string) processes.Result {
	t.Helper()
	result := b.cli.With(env...).Run(t, args...)
	if b.backupReader.Binary == "" || args[0] != "stream" || args[1] != "restore" {
		return result
	}
	if result.Code != 1 || !unreadableBackup.MatchString(result.Stderr) {
		t.Errorf("runnel %s with a backup of a newer format: exit code %d, want 1 and an error about the backup\n%s", strings.Join(args, " "), result.Code, result.Stderr)
	}
	return b.backupReader.With(env...).Run(t, args...)
}

// runScripts runs the release's scripts, each on a new node, and returns the types in their JSON output.
func runScripts(t *testing.T, r release, b binaries) document {
	t.Helper()
	output := document{}
	n := newNode(t, site{}, "server", "--bootstrap-expect", "1")
	b.start(n)
	runScript(t, b, []string{"RUNNEL_ENDPOINT=" + n.GRPC}, script, output)
	n.Stop()
	if r.hasServices() {
		n := newNode(t, newSiteWith(t, r, b.server), "dev")
		b.start(n)
		admin := n.createAdminKey()
		data, s := newDataset("shop"), n.connect(admin)
		data.createCatalog(s)
		data.Format = r.format
		data.writeRound(s)
		steps := servicesScript
		if r.format >= thirdRelease.format {
			steps = slices.Concat(steps, thirdScript)
		}
		runScript(t, b, []string{"RUNNEL_ENDPOINT=" + n.GRPC, "RUNNEL_KEY=" + keyFile(t, admin)}, steps, output)
		n.Stop()
	}
	return output.types()
}

// runScript checks the exit codes of the steps, and adds their JSON output to a document.
func runScript(t *testing.T, b binaries, env []string, steps []step, output document) {
	t.Helper()
	nowhere, err := freeport.Addr()
	check(t, err)
	lines, columns, code := filepath.Join(t.TempDir(), "lines.txt"), filepath.Join(t.TempDir(), "columns.txt"), t.TempDir()
	writeFile(t, lines, strings.Repeat("line\n", 100)) // enough random keys to reach both shards
	writeFile(t, columns, "id bigint\n")
	writeFile(t, filepath.Join(code, "word"), "print")
	writeFile(t, filepath.Join(code, "app.py"), "")
	template := filepath.Join(t.TempDir(), "template.json")
	writeFile(t, template, stackTemplate)
	expand := strings.NewReplacer("TEMPLATE", template, "LINES", lines, "COLUMNS", columns, "CODE", code, "BACKUP", t.TempDir(), "NOWHERE", nowhere, "_", " ")
	for _, step := range steps {
		args := strings.Fields(step.line)
		for i := range args {
			args[i] = expand.Replace(args[i])
		}
		r := b.run(t, env, args)
		if r.Code != step.code {
			t.Errorf("runnel %s: exit code %d, want %d\n%s", step.line, r.Code, step.code, r.Stderr)
		} else if strings.HasSuffix(step.line, " json") {
			if !json.Valid([]byte(r.Stdout)) {
				t.Fatalf("runnel %s did not print one JSON value: %q", step.line, r.Stdout)
			}
			output.add(t, fmt.Sprintf("output of %q", step.line), json.RawMessage(r.Stdout))
		}
	}
}
