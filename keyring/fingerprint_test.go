package keyring

import (
	"slices"
	"testing"
	"time"
)

func TestFingerprintCoversWhatAffectsEncryption(t *testing.T) {
	t.Parallel()
	original := &Ring{}
	for _, alias := range []string{"a", "b"} {
		if _, err := original.Create(alias, time.Now()); err != nil {
			t.Fatal(err)
		}
	}
	want, _ := original.Fingerprint(t.Context())
	for name, c := range map[string]struct {
		change func(*Ring)
		same   bool
	}{
		"order":    {func(r *Ring) { slices.Reverse(r.Keys) }, true},
		"key":      {func(r *Ring) { r.Keys = r.Keys[:1] }, false},
		"alias":    {func(r *Ring) { r.Keys[0].Aliases = nil }, false},
		"state":    {func(r *Ring) { r.Keys[0].State = Disabled }, false},
		"rotation": {func(r *Ring) { r.Keys[1].Rotate(time.Now()) }, false},
		"secret":   {func(r *Ring) { r.Keys[1].Versions[0].secret[31]++ }, false},
	} {
		r, err := Parse(original.Encode())
		if err != nil {
			t.Fatal(err)
		}
		c.change(r)
		if got, err := r.Fingerprint(t.Context()); err != nil || (got == want) != c.same {
			t.Errorf("another %s: got %s, %v; the original has %s", name, got, err, want)
		}
	}
}
