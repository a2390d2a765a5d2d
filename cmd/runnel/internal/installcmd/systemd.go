package installcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/runnel-io/runnel/internal/exec/installed"
)

const (
	service    = "runnel.service"
	javaDropIn = "/etc/systemd/system/" + service + ".d/java.conf"
)

// serviceHas reports whether a property of the packaged service has a value. It is false without systemd.
func serviceHas(ctx context.Context, property, value string) bool {
	out, err := exec.CommandContext(ctx, "systemctl", "show", "--value", "--property", property, service).Output()
	return err == nil && strings.TrimSpace(string(out)) == value
}

func serviceForbidsJava(ctx context.Context) bool {
	return serviceHas(ctx, "MemoryDenyWriteExecute", "yes")
}

// noteUnseenByService warns a user who has probably forgotten sudo.
func (in *installer) noteUnseenByService(ctx context.Context) {
	if installed.Root() != installed.SystemRoot && serviceHas(ctx, "ActiveState", "active") {
		fmt.Fprintf(in.std.Err, "note: %s does not see this installation; for that node, repeat the command with sudo\n", service)
	}
}

// checkServiceRunsJava lets the service run Java if allow is set, and otherwise says how to. That weakens
// the service's confinement and restarts the node, so the operator must ask for it.
func (in *installer) checkServiceRunsJava(ctx context.Context, allow bool) error {
	switch {
	case allow && !serviceHas(ctx, "LoadState", "loaded"):
		return fmt.Errorf("PySpark is installed, but systemd does not run here or has no %s; omit --allow-java, or install Runnel's package first", service)
	case installed.Root() != installed.SystemRoot || !serviceForbidsJava(ctx):
		return nil
	case !allow:
		fmt.Fprintf(in.std.Err, "note: %s cannot run Spark yet, because MemoryDenyWriteExecute=yes stops Java. To turn that off and restart the node, run:\n"+
			"  sudo runnel install pyspark --allow-java\n", service)
		return nil
	}
	const text = "# Written by \"runnel install pyspark --allow-java\". Java compiles code while it runs.\n[Service]\nMemoryDenyWriteExecute=no\n"
	if err := errors.Join(os.MkdirAll(filepath.Dir(javaDropIn), 0o755), os.WriteFile(javaDropIn, []byte(text), 0o644)); err != nil {
		return err
	}
	if err := systemctl(ctx, "daemon-reload"); err != nil {
		return err
	}
	if serviceForbidsJava(ctx) {
		return fmt.Errorf("another file overrides MemoryDenyWriteExecute=no in %s; find it with: systemctl cat %s", javaDropIn, service)
	}
	if err := systemctl(ctx, "try-restart", service); err != nil {
		return err
	}
	fmt.Fprintf(in.std.Out, "wrote %s, and restarted %s if it was running\n", javaDropIn, service)
	return nil
}

func systemctl(ctx context.Context, args ...string) error {
	if out, err := exec.CommandContext(ctx, "systemctl", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("systemctl %s: %w: %s", strings.Join(args, " "), err, strings.TrimSpace(string(out)))
	}
	return nil
}
