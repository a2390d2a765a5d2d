package main

import (
	"context"
	"net"
	"os"
	"path"
	"strings"
	"sync"
	"testing"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
)

// clearEnvironment removes the settings of the user who runs the tests.
func clearEnvironment() error {
	for _, v := range os.Environ() {
		name, _, _ := strings.Cut(v, "=")
		setting := strings.HasPrefix(name, "RUNNEL_") && name != "RUNNEL_FULL"
		if setting || strings.HasPrefix(name, "AWS_") || name == "XDG_DATA_HOME" || name == "XDG_CONFIG_HOME" {
			if err := os.Unsetenv(name); err != nil {
				return err
			}
		}
	}
	if err := os.Setenv("AWS_EC2_METADATA_DISABLED", "true"); err != nil {
		return err
	}
	return os.Setenv("HOME", "/home/me")
}

type testVariable struct{ test, name string }

var testVariables sync.Map // of testVariable to string

// setenv sets a RUNNEL_ variable for the commands that t and its subtests run. Unlike t.Setenv it
// works in parallel tests. Variables that the SDKs read, such as AWS_, still need t.Setenv.
func setenv(t *testing.T, name, value string) {
	key := testVariable{t.Name(), name}
	testVariables.Store(key, value)
	t.Cleanup(func() { testVariables.Delete(key) })
}

// getenv returns the value of a variable as the commands of t see it.
func getenv(t *testing.T, name string) string {
	for test := t.Name(); test != "."; test = path.Dir(test) {
		if value, ok := testVariables.Load(testVariable{test, name}); ok {
			return value.(string)
		}
	}
	return os.Getenv(name)
}

// runIn runs a command in the environment of t.
func runIn(ctx context.Context, t *testing.T, args []string, std cli.Stdio) int {
	lookup := func(name string) (string, bool) {
		value := getenv(t, name)
		return value, value != ""
	}
	if testnet.Simulated(t) {
		listen := func(addr string) (net.Listener, error) { return testnet.ListenAt(t, addr) }
		ctx = cli.WithNetwork(ctx, cli.Network{ListenAt: listen, Dial: testnet.Dialer(t), Elapsed: testnet.Elapsed(t)})
	}
	return run(context.WithValue(ctx, cli.EnvironmentKey{}, lookup), args, std)
}
