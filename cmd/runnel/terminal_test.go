//go:build integration

package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// pane is a terminal that runs the program and then says how that ended.
type pane struct {
	t      *testing.T
	socket string
}

// paneScript tells the exit code, and whether the terminal is as it was.
const paneScript = `was=$(stty -g); "$0" "$@"; echo "exit code $?"; [ "$was" = "$(stty -g)" ] && echo "the terminal is as it was"; exec sleep 600`

func openPane(t *testing.T, width, height int, args ...string) *pane {
	t.Helper()
	if _, err := exec.LookPath("tmux"); err != nil {
		testenv.Missing(t, "tmux", "apt-get install tmux")
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	p := &pane{t, filepath.Join(t.TempDir(), "tmux")}
	p.tmux(append([]string{"new-session", "-d", "-x", strconv.Itoa(width), "-y", strconv.Itoa(height), "sh", "-c", paneScript, self}, args...)...)
	t.Cleanup(func() { p.tmux("kill-server") })
	return p
}

func (p *pane) tmux(args ...string) string {
	p.t.Helper()
	cmd := exec.Command("tmux", append([]string{"-S", p.socket, "-f", "/dev/null"}, args...)...)
	cmd.Env = append(os.Environ(), asProgram+"=on", "TERM=xterm", "LC_ALL=C.UTF-8", "RUNNEL_ENDPOINT="+getenv(p.t, "RUNNEL_ENDPOINT"))
	out, err := cmd.CombinedOutput()
	if err != nil {
		p.t.Fatalf("tmux %s: %v\n%s", args[0], err, out)
	}
	return string(out)
}

// shows waits until the terminal shows what it should, and returns it.
func (p *pane) shows(what string, fits func(screen string) bool) (screen string) {
	p.t.Helper()
	testenv.EventuallyNoError(p.t, "the terminal shows "+what, func() error {
		if screen = strings.TrimRight(p.tmux("capture-pane", "-p", "-J"), "\n ") + "\n"; !fits(screen) {
			return fmt.Errorf("it shows:\n%s", screen)
		}
		return nil
	})
	return screen
}

func (p *pane) text(text string) string {
	p.t.Helper()
	return p.shows(text, func(screen string) bool { return strings.Contains(screen, text) })
}

// golden reads a screen that is expected. UPDATE_GOLDEN=1 writes what make gives anew.
func golden(t *testing.T, name string, makeAnew func() string) string {
	t.Helper()
	file := filepath.Join("testdata", name)
	if os.Getenv("UPDATE_GOLDEN") != "" {
		if err := os.WriteFile(file, []byte(makeAnew()), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(want)
}

// varying are the columns of runnel top whose numbers differ from run to run.
var varying = []string{"PUT/S", "MIB/S", "READ/S", "THROTTLED", "SYNC MS", "SPARE GIB", "USED"}

var inTitle = regexp.MustCompile(`[0-9]*\.?[0-9]*[1-9][0-9]*(/s| MiB)`)

// steady writes # for every number that varies and is not zero, and leaves it in its place.
func steady(screen string) string {
	lines := strings.Split(screen, "\n")
	lines[0] = inTitle.ReplaceAllString(lines[0], "#$1")
	head := ""
	for i, l := range lines {
		if strings.Contains(l, "PUT/S") {
			head = l
			continue
		}
		for _, column := range varying {
			end := strings.Index(head, column) + len(column)
			if !strings.Contains(head, column) || end > len(l) {
				continue
			}
			begin := strings.LastIndexByte(l[:end], ' ') + 1
			if v, err := strconv.ParseFloat(strings.TrimSuffix(l[begin:end], "%"), 64); err == nil && v != 0 {
				l = l[:begin] + strings.Repeat(" ", end-begin-1) + "#" + l[end:]
			}
		}
		lines[i] = l
	}
	return strings.Join(lines, "\n")
}

// A node whose one shard takes records, on a terminal.
func TestTopOnATerminal(t *testing.T) {
	dev := startDev(t, t.TempDir(), "--quotas", "off")
	must(t, "", "stream", "create", "orders", "--shards", "2")
	must(t, "", "stream", "create", "idle")
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		line := strings.Repeat("x", 100_000) + "\n"
		for {
			select {
			case <-stop:
				return
			default:
				call(t, line, "put", "orders", "--partition-key", "k")
			}
		}
	}()
	defer func() { close(stop); <-stopped }()

	p := openPane(t, 100, 20, "top", "--every", "500ms", "--admin", dev.admin)
	want := golden(t, "top.txt", func() string {
		return steady(p.shows("a busy shard", func(s string) bool { return strings.Count(steady(s), "#") > 10 }))
	})
	p.shows("the screen of testdata/top.txt, where # is any number but zero:\n"+want, func(s string) bool { return steady(s) == want })
	p.tmux("send-keys", "s")
	p.text("sort order (reads)")
	p.tmux("send-keys", "q")
	if screen := p.text("the terminal is as it was"); !strings.HasPrefix(screen, "exit code 0\n") {
		t.Errorf("after q:\n%s", screen)
	}
}

// ofMachine are lines of runnel doctor, with their advice, that tell of the machine.
var ofMachine = regexp.MustCompile(`(?m)^(?:ok|warn|fail) +(open files|file system|disk space|disk sync|queries|disks) .*\n(?: +-> .*\n)?`)

// A cluster without fault, and settings with some, on a terminal.
func TestDoctorOnATerminal(t *testing.T) {
	startDev(t, t.TempDir(), "--nodes", "3")
	masked := func(screen string) string {
		screen = ofMachine.ReplaceAllString(screen, "#     $1\n")
		screen = regexp.MustCompile(`(?s)in one directory, .*?no other copy`).ReplaceAllString(screen, "in one directory, #") // its path decides where the line wraps
		return regexp.MustCompile(`(?m)^\d+ findings, \d+ warnings?, \d+ failures?$`).ReplaceAllString(screen, "# findings")
	}
	testenv.Eventually(t, "every group has its replicas", func() bool {
		return strings.Contains(call(t, "", "doctor", "--look", "cluster").out, "ok    replicas")
	})
	p := openPane(t, 200, 50, "doctor", "--data-dir", t.TempDir(), "--join", "10.0.0.1:7072", "--bootstrap-expect", "2", "--auth", "strict", "--http", "10.0.0.2:4567")
	screen := masked(p.text("the terminal is as it was"))
	if want := golden(t, "doctor.txt", func() string { return screen }); screen != want {
		t.Errorf("the screen is not that of testdata/doctor.txt:\n%s\nwant\n%s", screen, want)
	}
}

// A load draws how it goes, and leaves only its report.
func TestBenchOnATerminal(t *testing.T) {
	t.Parallel()
	startDev(t, t.TempDir(), "--quotas", "off")
	p := openPane(t, 120, 50, "bench", "produce", "--rate", "500", "--duration", "3s")
	picture := p.text("█")
	if !strings.Contains(picture, "put ") || !strings.Contains(picture, "/s, ") {
		t.Errorf("while it runs:\n%s", picture)
	}
	if screen := p.text("the terminal is as it was"); !strings.Contains(screen, "exit code 0\n") || !strings.Contains(screen, "p99") || strings.Contains(screen, "█") {
		t.Errorf("at the end:\n%s", screen)
	}
}

// Text from producers is escaped on a terminal, in every kind of output, and exact in a pipe.
func TestUntrustedTextOnATerminal(t *testing.T) {
	t.Parallel()
	startDev(t, t.TempDir(), "--quotas", "off")
	const record = "\x1b[2Jred\u009b\u202e\xff"
	must(t, "", "stream", "create", "s")
	must(t, record+"\n", "put", "s", "--partition-key", "key\u009b")
	must(t, `[{"Name": "id", "Type": "int", "Comment": "a\u202e\tb"}]`, "schema", "put", "d.t")
	if got := must(t, "", "tail", "s", "--no-follow"); got != record+"\n" {
		t.Errorf("a pipe gets %q", got)
	}
	for want, args := range map[string][]string{
		`\x1b[2Jred\u009b\u202e\xff`: {"tail", "s", "--no-follow"},
		`"key\u009b"`:                {"tail", "s", "--no-follow", "--output", "json"},
		`a\u202e\tb`:                 {"schema", "get", "d.t"},
		`open /none\x1b[2J`:          {"put", "s", "/none\x1b[2J", "--random-key"},
	} {
		if screen := openPane(t, 200, 20, args...).text("exit code"); !strings.Contains(screen, want) {
			t.Errorf("runnel %q does not show %s:\n%s", args, want, screen)
		}
	}
}
