package doctor

import (
	"testing"

	"github.com/runnel-io/runnel/internal/config"
)

func TestFunctions(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	check := func(enabled, safe bool, mappings ...string) []Finding {
		var f findings
		var cfg config.Server
		cfg.Uploads, cfg.LocalOperators = config.Uploads{Enabled: enabled, Runtimes: mappings}, true
		if safe {
			cfg.Auth = "strict"
		}
		f.functions(&cfg, Machine{Landlock: safe, PortRules: safe})
		return f.Findings
	}
	expect(t, check(false, false))
	expect(t, check(true, true, "shell=/bin/sh"))
	expect(t, check(true, false), "warn functions: --function-uploads without --auth strict", "warn functions: uploaded code can read", "warn functions: uploaded code can act")
	expect(t, check(true, true, "ruby*=absent"), "fail functions: --function-runtime ruby*")
}
