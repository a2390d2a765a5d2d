package config

import (
	"strings"
	"testing"
	"time"
)

func TestTierSettings(t *testing.T) {
	for _, c := range []struct {
		to, size, age string
		want          Tier
		fails         string
	}{
		{want: Tier{LocalAge: 24 * time.Hour}},
		{to: "s3://b/p", size: "200GiB", age: "7d", want: Tier{"s3://b/p", 200 << 30, 7 * 24 * time.Hour}},
		{to: "/t", size: "1.5 tb", age: "0", want: Tier{"/t", 1.5e12, 0}},
		{to: "/t", size: "80Gi", age: "1s", want: Tier{"/t", 80 << 30, time.Second}},
		{size: "1GiB", fails: "require --tier-to"},
		{age: "1h", fails: "require --tier-to"},
		{to: "/t", size: "200", fails: "not a size"},
		{to: "/t", size: "-1GiB", fails: "not a size"},
		{to: "/t", size: "99999999TiB", fails: "not a size"},
		{to: "/t", size: "1KiB", fails: "at least 1MiB"},
		{to: "/t", age: "1ms", fails: "at least 1s"},
	} {
		env := map[string]string{"RUNNEL_TIER_TO": c.to, "RUNNEL_TIER_LOCAL_SIZE": c.size, "RUNNEL_TIER_LOCAL_AGE": c.age}
		var d Dev
		err := d.Settings().Load(Sources{Lookup: func(name string) (string, bool) { return env[name], env[name] != "" }})
		if c.fails == "" && (err != nil || d.Tier != c.want) || c.fails != "" && (err == nil || !strings.Contains(err.Error(), c.fails)) {
			t.Errorf("%v: got %+v, %v", env, d.Tier, err)
		}
	}
}
