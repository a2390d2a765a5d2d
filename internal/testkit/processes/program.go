package processes

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// timeout bounds a command, and the start and the exit of a node. It only ends a test that has
// already gone wrong.
const timeout = 2 * time.Minute

// inherited lists the variables that a process takes from the test's environment.
var inherited = []string{
	"PATH", "TMPDIR", "GOGC", "GOMAXPROCS", "GOMEMLIMIT", "GODEBUG", "GOTRACEBACK", "GORACE", "GOCOVERDIR", "RUNNEL_PLANTED",
}

// Program is a binary and the way to run it.
type Program struct {
	Binary string
	// Wrapper is a command that precedes the binary, such as nsenter and its arguments. It must
	// replace itself with the binary, so that signals reach the binary.
	Wrapper []string
	// Env holds further variables as NAME=value. Later entries override earlier ones.
	Env []string
}

// Runnel returns the runnel binary of this source tree, with further environment variables. It builds
// the binary unless RUNNEL_BINARY names one.
func Runnel(t testing.TB, env ...string) Program {
	t.Helper()
	binary, err := testenv.Binary(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	return Program{Binary: binary, Env: env}
}

// With returns a copy of the program that has further environment variables.
func (p Program) With(env ...string) Program {
	p.Env = slices.Concat(p.Env, env)
	return p
}

func (p Program) command(ctx context.Context, home string, args []string) *exec.Cmd {
	line := slices.Concat(p.Wrapper, []string{p.Binary}, args)
	cmd := exec.CommandContext(ctx, line[0], line[1:]...)
	cmd.Env = []string{"HOME=" + home, "AWS_EC2_METADATA_DISABLED=true"}
	for _, name := range inherited {
		if value, ok := os.LookupEnv(name); ok {
			cmd.Env = append(cmd.Env, name+"="+value)
		}
	}
	cmd.Env = append(cmd.Env, p.Env...)
	cmd.SysProcAttr = dieWithParent()
	return cmd
}

// Result is the outcome of a command.
type Result struct {
	Stdout, Stderr string
	Code           int // the exit code

	command string
}

// Err returns nil if the exit code is 0, and otherwise an error that includes the command's output.
func (r Result) Err() error {
	if r.Code == 0 {
		return nil
	}
	return fmt.Errorf("%s: exit code %d\n%s%s", r.command, r.Code, r.Stdout, r.Stderr)
}

// Run runs a command to its end. It fails the test only if the command cannot start or does not end.
func (p Program) Run(t testing.TB, args ...string) Result {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	var stdout, stderr strings.Builder
	cmd := p.command(ctx, t.TempDir(), args)
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); cmd.ProcessState == nil {
		t.Fatalf("%s: %v", cmd, err)
	} else if ctx.Err() != nil {
		t.Fatalf("%s did not end within %v\n%s", cmd, timeout, &stderr)
	}
	return Result{Stdout: stdout.String(), Stderr: stderr.String(), Code: cmd.ProcessState.ExitCode(), command: cmd.String()}
}

// MustRun runs a command that must succeed, and returns its standard output.
func (p Program) MustRun(t testing.TB, args ...string) string {
	t.Helper()
	r := p.Run(t, args...)
	if err := r.Err(); err != nil {
		t.Fatal(err)
	}
	return r.Stdout
}
