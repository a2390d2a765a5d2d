package warehouses

import (
	"strings"
	"testing"
)

func TestLogin(t *testing.T) {
	list, err := Parse([]string{"a=postgres://u:p%2Cw@db/dev?account=222222222222&superuser=allow"})
	if want := (Login{"u", "p,w", "dev", "222222222222", true}); err != nil || *list[0].Login != want {
		t.Fatalf("got %v, %v", list, err)
	}
}

func TestParse(t *testing.T) {
	list, err := Parse([]string{"default=postgres://db", "Sales=postgresql://[::1]:6000/?sslmode=prefer"})
	if err != nil {
		t.Fatal(err)
	}
	for cluster, want := range map[string]Server{"SALES": {"sales", "::1", "6000", "prefer", nil}, "other": {"default", "db", "5432", "", nil}} {
		if got, _ := list.For(cluster); got != want {
			t.Errorf("For(%q) = %v, want %v", cluster, got, want)
		}
	}
	if got, ok := list[1:].For("other"); ok {
		t.Errorf("without a default, got %v", got)
	}
	for _, bad := range []string{
		"postgres://db", "a=mysql://db", "a=postgres://u:secret@db", "a=postgres://db/dev", "a=postgres://db:70000",
		"a=postgres://db?sslmode=no", "a=postgres://db?password=secret", "a=postgres://db,A=postgres://db",
		"a=postgres://db?superuser=allow", "a=postgres://u:secret@db/dev?superuser=no", "a=postgres://u:secret@db/dev?account=1",
		"a=postgres://u:secret/x@db/dev", "a*=postgres://u:secret@db/dev", "a=postgres://db?sslmode=disable&sslmode=require",
	} {
		if _, err := Parse(strings.Split(bad, ",")); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("Parse(%q): %v", bad, err)
		}
	}
}
