package cli

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/spf13/cobra"
)

func TestOnlyCallersOfANodeReadItsBundle(t *testing.T) {
	home, node := t.TempDir(), t.TempDir()
	t.Setenv("XDG_CONFIG_HOME", home)
	own, installed := filepath.Join(home, "runnel", "runnel.conf"), filepath.Join(node, NodeConfigFile)
	create := func(file string) {
		if err := os.WriteFile(file, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	expect := func(want string, flags ...string) {
		t.Helper()
		cmd := &cobra.Command{}
		for _, flag := range flags {
			cmd.Flags().String(flag, "", "")
		}
		if got, _ := defaultFile(cmd, node); got != want {
			t.Errorf("a command with %v reads %s, want %s", flags, got, want)
		}
	}
	create(installed)
	expect(own, "endpoint") // the package's own file is not a bundle's
	create(filepath.Join(node, NodeInstallFile))
	expect(installed, "endpoint", "data-dir") // the doctor
	expect(installed, "admin")                // health
	expect(own, "admin", "http", "data-dir")  // dev
	expect(own, "keyring")
	if err := os.Mkdir(filepath.Dir(own), 0o700); err != nil {
		t.Fatal(err)
	}
	create(own)
	expect(own, "endpoint")
}
