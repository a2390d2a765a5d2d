package bundle

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/wholefile"
)

const (
	unit       = "runnel.service"
	dropInFile = "/etc/systemd/system/" + unit + ".d/bundle.conf"

	packageHint = `Install Runnel's Debian package first, or use --prefix DIR to install the files for your own user.`
)

// NodeUser returns the user that the package has created.
func NodeUser() (wholefile.Owner, error) {
	if os.Geteuid() != 0 {
		return wholefile.Self, &cli.Failure{
			Code: cli.ExitUsage, Err: errors.New("only root can install a bundle in " + ConfigDir), Hint: "Use sudo, or --prefix DIR to install the files for your own user.",
		}
	}
	u, err := user.Lookup("runnel")
	if err != nil {
		return wholefile.Self, &cli.Failure{Code: cli.ExitUsage, Err: fmt.Errorf("cannot find the user runnel: %w", err), Hint: packageHint}
	}
	id, idErr := strconv.Atoi(u.Uid)
	group, groupErr := strconv.Atoi(u.Gid)
	return wholefile.Owner{User: id, Group: group}, errors.Join(idErr, groupErr)
}

// CheckSystemd returns an error unless systemd is running and has the package's unit.
func CheckSystemd(ctx context.Context) error {
	if _, err := os.Stat("/run/systemd/system"); err != nil {
		return &cli.Failure{
			Code: cli.ExitUsage, Err: errors.New("systemd is not running on this machine, so the node cannot be started; nothing was changed"),
			Hint: "Add --start=off to install only the files. The command then shows how to run the node.",
		}
	}
	state, err := property(ctx, "LoadState")
	switch {
	case err != nil || state == "loaded":
		return err
	case state == "not-found":
		return &cli.Failure{Code: cli.ExitUsage, Err: errors.New("systemd has no unit " + unit), Hint: packageHint}
	}
	return cli.Usage(`%s is in the state %s; see "systemctl status runnel"`, unit, state)
}

// CheckVisible rejects the paths that the unit hides from the node.
func (in *Installation) CheckVisible() error {
	paths := in.sharedDirs()
	for _, p := range in.Config.Paths {
		paths = append(paths, p.Name)
	}
	for _, path := range paths {
		for _, hidden := range []string{"/home", "/root", "/tmp", "/var/tmp"} {
			if within(path, hidden) {
				return cli.Usage(`%s cannot see %s; choose a path outside %s with "runnel cluster bundle --set"`, unit, path, hidden)
			}
		}
	}
	return nil
}

// dropIn returns what the node's settings need beyond the package's unit.
func (in *Installation) dropIn() string {
	var mounts, service strings.Builder
	for _, dir := range append(in.ownDirs(), in.sharedDirs()...) {
		if !within(dir, DataDir) && !within(dir, LogDir) {
			quoted := `"` + strings.ReplaceAll(dir, "%", "%%") + `"`
			fmt.Fprintf(&mounts, "RequiresMountsFor=%s\n", quoted)
			if dir == in.Config.DataDir || !within(dir, in.Config.DataDir) { // the node creates those
				fmt.Fprintf(&service, "ReadWritePaths=%s\n", quoted)
			}
		}
	}
	if in.Config.Uploads.Enabled {
		service.WriteString("# Node.js and Java compile code.\nMemoryDenyWriteExecute=no\n")
	}
	return `# Written by "runnel cluster install". Make your own changes with "systemctl edit runnel".` + "\n[Unit]\n" + mounts.String() + "[Service]\n" + service.String()
}

// WriteDropIn adapts the unit to the node's settings, if this machine has systemd.
func (in *Installation) WriteDropIn() error {
	if _, err := os.Stat("/etc/systemd/system"); err != nil {
		return nil //nolint:nilerr // there is no unit to adapt
	}
	if err := makeDir(filepath.Dir(dropInFile), 0o755, wholefile.Self); err != nil {
		return err
	}
	return wholefile.Replace(dropInFile, []byte(in.dropIn()), 0o644, wholefile.Self)
}

// Running reports whether the node's process is running.
func Running(ctx context.Context) (bool, error) {
	state, err := property(ctx, "ActiveState")
	return state == "active", err
}

// Enable makes the node start at boot.
func Enable(ctx context.Context) error {
	if _, err := systemctl(ctx, "daemon-reload"); err != nil {
		return err
	}
	_, err := systemctl(ctx, "enable", unit)
	return err
}

// Restart starts the node, after stopping it if it is running.
func Restart(ctx context.Context) error {
	_, _ = systemctl(ctx, "reset-failed", unit) // it lifts the start limit, and fails for a unit that has never run
	_, err := systemctl(ctx, "restart", unit)
	return err
}

// RecentLog returns the last lines of the node's log, or "".
func RecentLog(ctx context.Context) string {
	out, _ := exec.CommandContext(ctx, "journalctl", "--unit", unit, "--lines", "12", "--output", "cat", "--no-pager", "--quiet").Output()
	return strings.TrimSpace(string(out))
}

func property(ctx context.Context, name string) (string, error) {
	return systemctl(ctx, "show", "--value", "--property", name, unit)
}

func systemctl(ctx context.Context, args ...string) (string, error) {
	var complaint strings.Builder
	cmd := exec.CommandContext(ctx, "systemctl", args...)
	cmd.Stderr = &complaint
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("systemctl %s: %w: %s", strings.Join(args, " "), err, strings.TrimSpace(complaint.String()))
	}
	return strings.TrimSpace(string(out)), nil
}
