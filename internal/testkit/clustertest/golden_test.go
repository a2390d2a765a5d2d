package clustertest

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

func TestCheckMessage(t *testing.T) {
	dir := t.TempDir()
	golden := filepath.Join(dir, "golden")
	if err := os.WriteFile(golden, []byte(`{"Group":1}`+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	type same struct {
		Renamed int `json:"Group"`
	}
	type renamed struct {
		Group int `json:"group"`
	}
	type untagged struct{ Group int }
	type nested struct {
		Group int        `json:"Group"`
		More  []untagged `json:"More,omitempty"`
	}
	for _, c := range []struct {
		file string
		typ  reflect.Type
		want string
	}{
		{golden, reflect.TypeFor[same](), ""},
		{golden, reflect.TypeFor[renamed](), "the encoding has changed"},
		{golden, reflect.TypeFor[untagged](), "has no JSON name"},
		{golden, reflect.TypeFor[nested](), "has no JSON name"},
		{filepath.Join(dir, "absent"), reflect.TypeFor[same](), "no golden message"},
	} {
		err := CheckMessage(c.file, c.typ)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%v: got %v, want %q", c.typ, err, c.want)
		}
	}
}
