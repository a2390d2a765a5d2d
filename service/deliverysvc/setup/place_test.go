package setup

import (
	"os"
	"testing"

	"github.com/runnel-io/runnel/internal/config"
)

func TestExposedSetting(t *testing.T) {
	dir, link := t.TempDir(), t.TempDir()+"/link"
	if err := os.Symlink(dir, link); err != nil {
		t.Fatal(err)
	}
	for want, cfg := range map[string]*config.Node{
		"":            {DataDir: dir + "/..", Keyring: dir + "/keyring", Functions: dir + "-functions"},
		"--data-dir":  {DataDir: dir},
		"--functions": {Functions: link + "/not/yet"},
		"--keyring":   {Keyring: dir + "/etc/keyring"},
	} {
		if got := exposedSetting(cfg, dir); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
