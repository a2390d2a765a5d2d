package main

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/nodecmd"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/storage"
)

// systemdUnit maps each setting of a shipped unit to the words of its values. The tests in this file
// only read the units; deploy/package/test.sh runs them under systemd.
type systemdUnit map[string][]string

func readSystemdUnit(t *testing.T, name string) systemdUnit {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("../../deploy/package", name))
	if err != nil {
		t.Fatal(err)
	}
	unit := systemdUnit{}
	for line := range strings.Lines(string(text)) {
		// A value that begins with a tilde lists what is denied.
		if setting, value, ok := strings.Cut(line, "="); ok && !strings.HasPrefix(value, "~") {
			unit[setting] = append(unit[setting], strings.Fields(value)...)
		}
	}
	return unit
}

func (u systemdUnit) has(setting, word string) bool { return slices.Contains(u[setting], word) }

func (u systemdUnit) number(t *testing.T, setting string) int {
	t.Helper()
	n, err := strconv.Atoi(strings.Join(u[setting], " "))
	if err != nil {
		t.Fatalf("%s: %v", setting, err)
	}
	return n
}

func TestSystemdRestartsUnlessAnOperatorIsNeeded(t *testing.T) {
	unit, root := readSystemdUnit(t, "runnel.service"), newRoot(cli.Stdio{})
	for cause, want := range map[error]bool{
		storage.ErrCorrupt:          true,
		storage.ErrLocked:           true,
		errors.New("anything else"): true,
		cli.Usage("a wrong flag"):   false,
		node.ErrOtherCluster:        false,
		storage.ErrDiskFull:         false,
		node.ErrDisk:                false,
	} {
		code, _ := cli.Classify(root, nodecmd.NodeFailure(&config.Node{}, cause))
		if got := unit.has("Restart", "on-failure") && !unit.has("RestartPreventExitStatus", strconv.Itoa(code)); got != want {
			t.Errorf("%v (exit code %d): restarted = %v, want %v", cause, code, got, want)
		}
	}
	if !unit.has("Environment", "GOTRACEBACK=crash") {
		t.Error("without GOTRACEBACK=crash, a panic has the exit code of invalid configuration")
	}
}

func TestSystemdLimitsRestarts(t *testing.T) {
	const slowStart = 2 * time.Minute
	unit := readSystemdUnit(t, "runnel.service")
	attempts := unit.number(t, "StartLimitBurst") * (unit.number(t, "RestartSec") + int(slowStart.Seconds()))
	if interval := unit.number(t, "StartLimitIntervalSec"); attempts <= 0 || attempts >= interval {
		t.Errorf("slow starts never reach the limit: they take %d s, and the count is reset after %d s", attempts, interval)
	}
	if !unit.has("OnFailure", "runnel-retry.timer") {
		t.Error("nothing starts a node again once it has reached the limit")
	}
}

func TestSystemdAllowsWhatRunnelUses(t *testing.T) {
	for _, name := range []string{"runnel.service", "runnel-backup.service"} {
		unit := readSystemdUnit(t, name)
		for _, family := range []string{"AF_INET", "AF_INET6", "AF_UNIX", "AF_NETLINK"} {
			if !unit.has("RestrictAddressFamilies", family) {
				t.Errorf("%s does not allow %s", name, family)
			}
		}
	}
	if unit := readSystemdUnit(t, "runnel.service"); !unit.has("SystemCallFilter", "adjtimex") || unit.has("ProtectClock", "yes") {
		t.Error("the node cannot ask whether the clock is synchronized")
	}
}
