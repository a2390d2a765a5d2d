package paused

import (
	"maps"
	"testing"
)

func TestStoredForm(t *testing.T) {
	const golden = `{"version":1,"byRequest":[3,20],"byRestore":[7]}`
	set := Set{20: ByRequest, 3: ByRequest, 7: ByRestore}
	if got, err := set.Encode(); err != nil || string(got) != golden {
		t.Errorf("Encode = %s, %v; want %s", got, err, golden)
	}
	if got, err := Decode([]byte(golden)); err != nil || !maps.Equal(got, set) {
		t.Errorf("Decode = %v, %v; want %v", got, err, set)
	}
	if got, err := (Set{4: None}).Encode(); err != nil || got != nil {
		t.Errorf("nothing is paused, but Encode = %s, %v", got, err)
	}
	for _, bad := range []string{`{"version":2}`, `{}`, `[`} {
		if _, err := Decode([]byte(bad)); err == nil {
			t.Errorf("Decode accepts %s", bad)
		}
	}
}
