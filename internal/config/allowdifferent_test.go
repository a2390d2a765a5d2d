package config

import (
	"slices"
	"testing"

	"github.com/runnel-io/runnel/internal/config/compared"
)

func TestAllowDifferent(t *testing.T) {
	t.Parallel()
	var cfg Server
	settings := map[string]*Setting{}
	for _, s := range cfg.Settings().list {
		settings[s.Name] = s
	}
	for _, flag := range compared.Flags {
		if _, ok := settings[flag]; !ok {
			t.Errorf("nodes compare --%s, which does not exist", flag)
		}
	}
	parse := settings["allow-different"].Parse
	if err := parse("services, quotas"); err != nil || !slices.Equal(cfg.AllowDifferent, []string{"services", "quotas"}) {
		t.Errorf("got %q, %v", cfg.AllowDifferent, err)
	}
	for _, text := range []string{"auth", "services,peer-ca", "zone", "--services"} {
		if parse(text) == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}
