package doctor

import (
	"errors"
	"os"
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

func TestJobs(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("PATH", dir)
	t.Setenv("JAVA_HOME", dir)
	t.Setenv("SPARK_HOME", "")
	check := func(master string) []Finding {
		var f findings
		var cfg config.Server
		cfg.Uploads.Enabled, cfg.Applications.Jobs.SparkMaster = true, master
		f.jobs(&cfg)
		return f.Findings
	}
	expect(t, check(""))
	expect(t, check("local[1]"), "fail jobs: Python and Spark jobs cannot run: cannot find Python")
	if err := os.WriteFile(dir+"/python3", []byte("#!/bin/sh\necho '{\"program\": \"/python3\"}'"), 0o700); err != nil {
		t.Fatal(err)
	}
	expect(t, check(""))
	expect(t, check("local[1]"), "fail jobs: Spark jobs cannot run: cannot find Spark", "fail jobs: Spark jobs cannot run: cannot find Java")
}
