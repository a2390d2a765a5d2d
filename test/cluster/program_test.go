//go:build faults

package cluster

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// Variables by which the test process tells its second self what it has found.
const (
	envProgram = "RUNNEL_CLUSTER_PROGRAM"
	envSkip    = "RUNNEL_CLUSTER_SKIP"
)

// TestMain builds the program, and runs the tests in a second process that has
// a network and mounts of its own.
func TestMain(m *testing.M) {
	if what := os.Getenv(envMember); what != "" {
		if err := member(what); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	if os.Getenv(envProgram) != "" || os.Getenv(envSkip) != "" {
		os.Exit(m.Run())
	}
	code, err := outside()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

func outside() (code int, err error) {
	dir, err := os.MkdirTemp("", "runnel-cluster-")
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	program, err := testenv.Binary(dir)
	if err != nil {
		return 0, err
	}
	for _, tool := range []string{"ip", "nsenter"} {
		if _, err := exec.LookPath(tool); err != nil {
			return 0, fmt.Errorf("%w: the tests need iproute2 and util-linux", err)
		}
	}
	runtime.LockOSThread() // the death signal is sent when the thread ends
	tests := again(envProgram + "=" + program)
	tests.SysProcAttr = &syscall.SysProcAttr{
		Unshareflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWNS, Pdeathsig: syscall.SIGKILL,
	}
	err = tests.Run()
	if errors.Is(err, syscall.EPERM) {
		tests = again(envSkip + "=" + "namespaces are not permitted: " + err.Error())
		err = tests.Run()
	}
	var exit *exec.ExitError
	if errors.As(err, &exit) {
		return exit.ExitCode(), nil
	}
	return 0, err
}

// again is this process with the same arguments and one more variable.
func again(variable string) *exec.Cmd {
	cmd := exec.Command("/proc/self/exe", os.Args[1:]...)
	cmd.Env = append(os.Environ(), variable)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	return cmd
}

// program is the program as it ships.
func program(t *testing.T) string {
	t.Helper()
	if why := os.Getenv(envSkip); why != "" {
		t.Skip(why)
	}
	return os.Getenv(envProgram)
}

// size is how often a test does what it does: def unless the variable says more
// or less.
func size(t *testing.T, variable string, def int) int {
	t.Helper()
	text := os.Getenv(variable)
	if text == "" {
		return def
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 {
		t.Fatalf("%s=%q is not a number of rounds", variable, text)
	}
	return n
}

// eventually is testenv.Within for a condition that has no error to report. The timeouts of these
// tests are assertions.
func eventually(t *testing.T, timeout time.Duration, what string, holds func() bool) {
	t.Helper()
	testenv.Within(t, timeout, what, func() error {
		if !holds() {
			return errors.New("the condition is false")
		}
		return nil
	})
}
