package streamrestore

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/broker/datakeys"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/stream"
)

// This file has the choices that leave out more records. They become part of the restore's identity, because an
// attempt with other choices would count the records differently.

// Since leaves out the records that arrived before a time.
func (src *Source) Since(ms int64) {
	src.sinceMs = ms
}

// TimesAreEncrypted reports whether the stream has records that a mirror copied and encrypted, and whose arrival
// times therefore cannot be read. A restore includes them even if they had expired.
func (src *Source) TimesAreEncrypted() bool {
	return src.keys == nil && len(src.Stream.Settings().DataKeys) > 0 &&
		slices.ContainsFunc(src.shards, func(sh *shard) bool { return sh.copies.retained() })
}

// Unlock makes the arrival times of encrypted copies readable, if the stream has any.
func (src *Source) Unlock(ctx context.Context, kms keyring.KMS) error {
	if !src.TimesAreEncrypted() {
		return nil
	}
	keys := make(map[uint32]*stream.DataKey)
	for _, k := range src.Stream.Settings().DataKeys {
		secret, err := kms.Decrypt(ctx, k.Wrapped, datakeys.Purpose(src.Stream.ID))
		if err != nil {
			return fmt.Errorf("cannot decrypt data key %d of stream %s: %w", k.Number, src.Stream.Name, err)
		}
		keys[k.Number] = stream.NewDataKey(k.Number, secret, rand.Reader)
	}
	src.keys = keys
	return nil
}

// identity returns the text whose hash lets a repeated command recognize its stream.
func (src *Source) identity() []byte {
	text := fmt.Appendf(nil, "%s %d", src.Manifest.ID, src.Stream.ID)
	if src.sinceMs != 0 {
		text = fmt.Appendf(text, " since %d", src.sinceMs)
	}
	if src.keys != nil {
		text = append(text, " unlocked"...)
	}
	return text
}
