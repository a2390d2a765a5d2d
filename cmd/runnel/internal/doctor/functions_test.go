package doctor

import (
	"errors"
	"testing"

	"github.com/runnel-io/runnel/internal/domain/config"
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
		views := func() error { return map[bool]error{false: errors.New("forbidden")}[safe] }
		f.functions(&cfg, Machine{Landlock: safe, PortRules: safe, Views: views})
		return f.Findings
	}
	expect(t, check(false, false))
	expect(t, check(true, true, "shell=/bin/sh"))
	expect(t, check(true, false), "warn functions: --function-uploads without --auth strict", "warn functions: uploaded code can read", "warn functions: uploaded code can act",
		"warn functions: functions have no /tmp and no /var/task: forbidden")
	expect(t, check(true, true, "ruby*=absent"), "fail functions: --function-runtime ruby*")
}
