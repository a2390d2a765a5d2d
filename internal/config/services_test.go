package config

import (
	"slices"
	"strings"
	"testing"
)

func TestServicesSetting(t *testing.T) {
	var d Dev
	env := map[string]string{}
	load := func() error {
		return d.Settings().Load(Sources{Lookup: func(name string) (string, bool) { return env[name], env[name] != "" }})
	}
	if err := load(); err != nil || len(d.DisabledServices) > 0 {
		t.Errorf("by default: %v, %v", d.DisabledServices, err)
	}
	env["RUNNEL_SERVICES"] = "all,-functions"
	if err := load(); err != nil || !slices.Equal(d.DisabledServices, []string{"functions"}) {
		t.Errorf("%v: %v, %v", env, d.DisabledServices, err)
	}
	env["RUNNEL_FUNCTION_UPLOADS"] = "on"
	if err := load(); err == nil || !strings.Contains(err.Error(), "add it to --services") {
		t.Errorf("%v: %v", env, err)
	}
}
