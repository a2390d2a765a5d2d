package keyring

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
)

// Fingerprint returns 16 hexadecimal digits that identify the ring's keys with their aliases, states
// and secrets, in any order. The secrets cannot be derived from it, so it may be logged.
func (r *Ring) Fingerprint(context.Context) (string, error) {
	sum := sha256.New()
	for _, k := range slices.SortedFunc(slices.Values(r.Keys), func(a, b *Key) int { return strings.Compare(a.ID, b.ID) }) {
		fmt.Fprintf(sum, "runnel key ring fingerprint %q %q %q %d\n", k.ID, slices.Sorted(slices.Values(k.Aliases)), k.State, len(k.Versions))
		for _, v := range k.Versions {
			sum.Write(v.secret[:])
		}
	}
	return hex.EncodeToString(sum.Sum(nil)[:8]), nil
}

// Fingerprint returns Ring.Fingerprint of the ring that is in use now.
func (f *File) Fingerprint(ctx context.Context) (string, error) {
	r, err := f.current(ctx)
	if err != nil {
		return "", err
	}
	return r.Fingerprint(ctx)
}
