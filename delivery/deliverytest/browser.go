package deliverytest

import (
	"fmt"
	"io"
	"slices"
	"testing"

	"github.com/runnel-io/runnel/delivery/destination"
)

// Browser checks that an empty store works as a destination.Browser, also below a prefix.
func Browser(t *testing.T, s destination.Store) {
	t.Helper()
	b, ok := destination.AsBrowser(destination.Under(s, "root"))
	if !ok {
		t.Fatal("the store is not a Browser")
	}
	for _, name := range []string{"a-b", "a/1", "a/k=%3A v/x", "a/k=%3A v/y/z"} {
		o, _ := Content(name, len(name))
		if err := b.Put(t.Context(), o); err != nil {
			t.Fatal(err)
		}
	}
	for shallow, want := range map[bool][]string{true: {"a/1:3", "a/k=%3A v/:0"}, false: {"a/1:3", "a/k=%3A v/x:11", "a/k=%3A v/y/z:13"}} {
		var got []string
		for e, err := range b.Entries(t.Context(), "a/", shallow) {
			if err != nil || e.Size > 0 && e.Modified.IsZero() {
				t.Fatalf("%+v, %v", e, err)
			}
			got = append(got, fmt.Sprint(e.Name, ":", e.Size))
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			t.Errorf("shallow %v: got %q, want %q", shallow, got, want)
		}
	}
	r, err := b.OpenRange(t.Context(), "a/k=%3A v/x", 2, 1<<46)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	_, whole := Content("", 11)
	if got, err := io.ReadAll(r); err != nil || !slices.Equal(got, whole[2:]) {
		t.Errorf("a range beyond the end has %q, %v", got, err)
	}
}
