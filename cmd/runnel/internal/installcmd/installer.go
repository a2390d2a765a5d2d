package installcmd

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/exec/installed"
)

const systemPython = "/usr/bin/python3"

// installer runs the tools that install one program.
type installer struct {
	std             cli.Stdio
	update          *installed.Update
	python          string // from --python, or ""
	mavenRepository string // "" for Maven Central
	scratch         string // the tools' temporary files, while a version is built
}

// build installs a version. Temporary files go into its directory, because /tmp may be too small for
// Spark, and because the next installation then removes what a killed one has left.
func (in *installer) build(version string, fill func(dir string) error) error {
	return in.update.Install(version, func(dir string) error {
		in.scratch = filepath.Join(dir, "tmp")
		if err := os.Mkdir(in.scratch, 0o700); err != nil {
			return err
		}
		return cmp.Or(fill(dir), os.RemoveAll(in.scratch))
	})
}

// command returns a tool that writes to the version that is being built.
func (in *installer) command(ctx context.Context, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env = append(os.Environ(), "TMPDIR="+in.scratch)
	cmd.Stdout, cmd.Stderr, cmd.ExtraFiles = in.std.Err, in.std.Err, []*os.File{in.update.Lock}
	cmd.WaitDelay = 5 * time.Second
	return cmd
}

// python is an interpreter that can create virtual environments.
type python struct {
	path    string // outside any virtual environment
	version [2]int
}

// pythonProbe does not count an empty directory, which removing Debian's python3-venv can leave, as a module.
const pythonProbe = `import importlib.util, sys
print(*sys.version_info[:2], all(spec and spec.origin for spec in map(importlib.util.find_spec, ["venv", "ensurepip"])))
print(getattr(sys, "_base_executable", sys.executable))`

// findPython returns the interpreter that --python names, or else the preferred one if it exists, or else the default.
func (in *installer) findPython(ctx context.Context, preferred string) (p python, err error) {
	candidates := []string{preferred}
	if installed.Root() == installed.SystemRoot {
		candidates = append(candidates, systemPython) // root's PATH may lead into its home, which the service cannot read
	}
	candidates = slices.DeleteFunc(candidates, func(path string) bool {
		_, err := os.Stat(path)
		return err != nil
	})
	program := cmp.Or(in.python, append(candidates, "python3")[0])
	out, err := exec.CommandContext(ctx, program, "-I", "-c", pythonProbe).Output()
	if err != nil {
		return p, fmt.Errorf("cannot run Python as %s (%w); install it, as with: sudo apt install python3-venv", program, err)
	}
	var hasVenv bool
	facts, path, _ := strings.Cut(strings.TrimSpace(string(out)), "\n")
	if _, err := fmt.Sscan(facts, &p.version[0], &p.version[1], &hasVenv); err != nil || !filepath.IsAbs(path) {
		return p, fmt.Errorf("%s does not answer as Python 3 does; name an interpreter with --python", program)
	}
	if !hasVenv {
		return p, fmt.Errorf("%s cannot create virtual environments; install that module, as with: sudo apt install python3-venv", program)
	}
	p.path = path
	return p, nil
}

// pipInstall creates a virtual environment, and runs its pip. The environment can import the interpreter's
// own packages, such as those from apt, but pip does not rely on them.
func (in *installer) pipInstall(ctx context.Context, base python, venv string, args ...string) error {
	if err := in.command(ctx, base.path, "-I", "-m", "venv", "--system-site-packages", venv).Run(); err != nil {
		return fmt.Errorf("cannot create a virtual environment in %s with %s: %w", venv, base.path, err)
	}
	pip := []string{"-I", "-m", "pip", "install", "--quiet", "--disable-pip-version-check", "--no-user", "--ignore-installed", "--no-warn-conflicts"}
	if err := in.command(ctx, filepath.Join(venv, "bin/python3"), append(pip, args...)...).Run(); err != nil {
		return fmt.Errorf("pip failed (%w), and nothing was installed; check the names and versions, the free disk space, and that pip can reach its index", err)
	}
	return nil
}
