package main

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

const root = "../.."

var loadOnce = sync.OnceValues(func() (packageSet, error) { return loadPackages(root) })

func modulePackages(t *testing.T) packageSet {
	t.Helper()
	packages, err := loadOnce()
	if err != nil {
		t.Fatal(err)
	}
	return packages
}

func names(parts []part) (all []string) {
	for _, p := range parts {
		all = append(all, p.name)
	}
	return all
}

// A misspelled input would keep its part from running when that input changes.
func TestInputsExist(t *testing.T) {
	seen := map[string]bool{}
	for _, p := range parts {
		if seen[p.name] {
			t.Errorf("two parts are named %s", p.name)
		}
		seen[p.name] = true
		paths := slices.Concat(commonInputs, p.packages, p.files)
		for _, service := range p.server {
			if service != "." {
				paths = append(paths, "service/"+service+"svc")
			}
		}
		for _, path := range paths {
			if _, err := os.Stat(filepath.Join(root, strings.TrimPrefix(path, "!"))); err != nil {
				t.Errorf("part %s: %v", p.name, err)
			}
		}
	}
}

func TestNoPackageIsLeftOut(t *testing.T) {
	// .ci/run runs these at their only size.
	inCI := []string{"test/parts", "test/internal"}
	for dir := range modulePackages(t) {
		has := func(prefix string) bool {
			return slices.ContainsFunc(parts, func(p part) bool { return strings.HasPrefix(p.name, prefix) && selects(p.packages, dir) })
		}
		if under(dir, "test") && !has("") && !selects(inCI, dir) {
			t.Errorf("no part runs the tests of %s", dir)
		}
		if !under(dir, "test") && (!has("full-") || !has("race-") || !has("fuzz-")) {
			t.Errorf("%s is not in a full, a race and a fuzz part", dir)
		}
	}
}

func TestNoSuiteIsLeftOut(t *testing.T) {
	read := func(file string) string {
		text, err := os.ReadFile(filepath.Join(root, file))
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	for _, match := range regexp.MustCompile(`(?m)^\S+ +\./(\S+)`).FindAllStringSubmatch(read("internal/lib/planted/suites.txt"), -1) {
		if !selects(plantedPackages, match[1]) {
			t.Errorf("%s has a planted bug but is not in plantedPackages", match[1])
		}
	}

	var clients []string
	for _, p := range parts {
		if _, suites, ok := strings.Cut(p.command, "test/clients/run.sh bin/runnel "); ok {
			clients = append(clients, strings.Fields(suites)...)
		}
	}
	lists := regexp.MustCompile(`(?m)^(?:default|slow)=\((.*)\)$`).FindAllStringSubmatch(read("test/clients/run.sh"), -1)
	if len(lists) != 2 {
		t.Fatalf("test/clients/run.sh has %d lists of suites, want 2", len(lists))
	}
	for _, suite := range strings.Fields(lists[0][1] + " " + lists[1][1]) {
		if !slices.Contains(clients, suite) {
			t.Errorf("no part runs the client suite %s", suite)
		}
	}
}

func TestAffected(t *testing.T) {
	for _, c := range []struct {
		file     string
		has, not string // part names; "*" stands for all others
	}{
		{"go.mod", strings.Join(names(parts), " "), ""},
		{"CONTRIBUTING.md", "", "*"},
		{"deploy/chart/values.yaml", "chart", "*"},
		{"test/clients/kcl/workers.py", "clients-kcl", "cluster clients-tools full-node"},
		{"storage/store.go", "full-storage simulation-streams planted-1 faults cluster clients-kcl image releases", "chart drift"},
		{"raftlog/new.go", "releases", "drift"},
		{"broker/metadata/commandtable.go", "releases", "drift"},
		{"broker/shardlog/command.go", "releases", "drift"},
		{"kv/command.go", "releases", "drift"},
		{"kv/command.go", "upgrades", "drift"},
		{"proto/node/v1/raft.proto", "releases", "drift"},
		{"test/release/testdata/7b90a02/api.txt", "releases", "cluster"},
		{"storage/tables_test.go", "full-storage race-storage fuzz-streams planted-1 planted-2", "*"},
		{"service/queuesvc/internal/ledger/ledger.go", "queue-kills simulation-state full-services releases", "faults sql-kills full-storage"},
		{"service/queuesvc/internal/ledger/testdata/new", "full-services race-services fuzz-services", "*"},
		{"service/videosvc/service.go", "video-kills real-video full-services", "faults sql-kills"},
		{"service/keysvc/service.go", "faults sql-kills video-kills", "full-storage"},
		{"api/console/assets/dist/index.html", "image full-other", "full-broker"},
		{"internal/testkit/processes/new.go", "cluster releases sql-kills", "full-storage"},
	} {
		got, has := names(affected(parts, modulePackages(t), []string{c.file})), strings.Fields(c.has)
		for _, p := range parts {
			wanted := slices.Contains(has, p.name)
			forbidden := !wanted && (c.not == "*" || slices.Contains(strings.Fields(c.not), p.name))
			if is := slices.Contains(got, p.name); wanted && !is || forbidden && is {
				t.Errorf("%s affects %s: %v, want %v", c.file, p.name, is, !is)
			}
		}
	}
}

func TestChangedFiles(t *testing.T) {
	dir := t.TempDir()
	script := `git init -q && echo ignored >.gitignore && echo 1 >same && echo 2 >edited && echo 3 >moved && git add . &&
		git -c user.name=test -c user.email=test@example.com -c commit.gpgsign=false commit -qm first &&
		echo 4 >edited && git mv moved 'moved here' && touch new ignored`
	if _, err := output(dir, "sh", "-c", "command -v git"); err != nil {
		testenv.Missing(t, "git", "install it on PATH")
	}
	if _, err := output(dir, "sh", "-c", script); err != nil {
		t.Fatal(err)
	}
	got, err := changedFiles(dir, "HEAD")
	if want := []string{"edited", "moved", "moved here", "new"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
	for _, commit := range []string{"unknown", "", "--output=file"} {
		if _, err := changedFiles(dir, commit); err == nil {
			t.Errorf("%q was taken for a commit", commit)
		}
	}
}

func TestFailedPartStopsNoOther(t *testing.T) {
	if _, err := output(".", "sh", "-c", "command -v bash"); err != nil {
		testenv.Missing(t, "bash", "install it on PATH")
	}
	t.Setenv("RUNNEL_SEED", "")
	logs := t.TempDir()
	var out strings.Builder
	err := runParts([]part{
		{name: "bad", command: "echo the reason; false | true; echo not reached"},
		{name: "good", command: `echo "$PACKAGES $RUNNEL_SEED"`, packages: []string{"a", "!a/c"}},
	}, packageSet{"a": {}, "a/b": {}, "a/c": {}, "ab": {}}, logs, &out)

	if err == nil || !strings.Contains(err.Error(), "PARTS='bad'") {
		t.Fatalf("got %v, want an error that names the failed part", err)
	}
	if text := out.String(); !strings.Contains(text, "the reason") || strings.Contains(text, "not reached") || !strings.Contains(text, "good passed") {
		t.Errorf("the output is:\n%s", text)
	}
	seed := regexp.MustCompile(`RUNNEL_SEED=(\d+)`).FindStringSubmatch(err.Error())[1]
	if got, want := lastLines(filepath.Join(logs, "good.log"), 2), "./a ./a/b "+seed+"\n"; got != want {
		t.Errorf("the part printed %q, want %q", got, want)
	}
}
