package restore

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"github.com/runnel-io/runnel/broker/datakeys"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/aws/envelope"
	"github.com/runnel-io/runnel/internal/core/logstore"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/stream"
)

const (
	// wrappedTail is what follows the key's ID and version in a wrapped data key: nonce, data key and tag.
	wrappedTail = 12 + 32 + 16
	// maxPurpose is longer than any purpose, such as "stream N".
	maxPurpose = 31
	// maxHeader is the longest start of an envelope: its version, and the purpose and wrapped key with their lengths.
	maxHeader = 4 + maxPurpose + 2 + 64 + 4 + wrappedTail
	// maxKeyVersions bounds the memory for records that only look like data keys.
	maxKeyVersions = 10_000
)

// dataKeys has one data key of a backup for each version of a master key that the backup needs.
//
// The keys of streams are in the metadata. Services store theirs in rows of many formats, but always as an
// envelope or as the JSON of an envelope.Ref (docs/internals/formats/keyring.md). Searching for these two forms covers
// every service without a decoder for each.
type dataKeys map[string]envelope.Ref

func (d dataKeys) add(purpose string, wrapped []byte) {
	if keyring.WrappedBy(wrapped) == "" || len(d) >= maxKeyVersions {
		return
	}
	if version := wrapped[:len(wrapped)-wrappedTail]; d[string(version)].Wrapped == nil {
		d[string(version)] = envelope.Ref{Purpose: purpose, Wrapped: bytes.Clone(wrapped)}
	}
}

func (d dataKeys) addStreams(meta *metadata.Machine) {
	add := func(s *metadata.Stream) bool {
		for _, key := range s.Settings().DataKeys {
			d.add(datakeys.Purpose(s.ID), key.Wrapped)
		}
		return true
	}
	meta.All(add)
	for _, s := range meta.Deleted() { // a deletion can be undone
		add(s)
	}
}

// logStreams returns the streams of log groups. Only their records name data keys that no row has.
func logStreams(meta *metadata.Machine) map[stream.StreamID]bool {
	ids := map[stream.StreamID]bool{}
	meta.All(func(s *metadata.Stream) bool {
		if logstore.Is(s.Name) {
			ids[s.ID] = true
		}
		return true
	})
	return ids
}

var refInJSON = regexp.MustCompile(`^"purpose":"([a-z0-9 -]{1,31})","wrapped":"([A-Za-z0-9+/=]{1,200})"`)

// addRow adds the data keys in the value of a row.
func (d dataKeys) addRow(value []byte) {
	eachMatch(value, string([]byte{envelope.Version}), d.addEnvelope)
	eachMatch(value, `"purpose":"`, func(rest []byte) {
		if m := refInJSON.FindSubmatch(rest); m != nil {
			wrapped, _ := base64.StdEncoding.AppendDecode(nil, m[2]) // add rejects a partial result
			d.add(string(m[1]), wrapped)
		}
	})
	eachMatch(value, `:"A`, func(rest []byte) { // an envelope as a JSON string
		if rest = rest[2:]; len(rest) > 1 && (rest[1] == 'Q' || rest[1] == 'R') {
			start, _ := base64.StdEncoding.AppendDecode(nil, rest[:min(len(rest), base64.StdEncoding.EncodedLen(maxHeader))])
			d.addEnvelope(start)
		}
	})
}

var purposeForm = regexp.MustCompile(`^[a-z][a-z0-9 -]*$`)

// addEnvelope adds the data key of the envelope with which b begins, if it does.
func (d dataKeys) addEnvelope(b []byte) {
	if len(b) < wrappedTail || b[0] != envelope.Version || b[1] > maxPurpose || b[2] < 'a' {
		return
	}
	purpose, rest := b[2:2+b[1]], b[2+b[1]:]
	size, n := binary.Uvarint(rest)
	if n > 0 && size <= uint64(len(rest)-n) && purposeForm.Match(purpose) {
		d.add(string(purpose), rest[n:n+int(size)])
	}
}

// eachMatch calls f with the rest of b at each occurrence of prefix.
func eachMatch(b []byte, prefix string, f func(rest []byte)) {
	for text := []byte(prefix); ; b = b[1:] {
		at := bytes.Index(b, text)
		if at < 0 {
			return
		}
		b = b[at:]
		f(b)
	}
}

// check returns an error that names each master key that the ring lacks, or has with another secret.
func (d dataKeys) check(ctx context.Context, ring keyring.KMS) error {
	const maxReported = 10
	var errs []error
	for _, version := range slices.Sorted(maps.Keys(d)) {
		key := d[version]
		if _, err := ring.Decrypt(ctx, key.Wrapped, key.Purpose); err != nil && len(errs) < maxReported {
			errs = append(errs, fmt.Errorf("data key for %q, wrapped by key %q: %w", key.Purpose, keyring.WrappedBy(key.Wrapped), err))
		}
	}
	if len(errs) == 0 {
		return nil
	}
	return fmt.Errorf("the key ring cannot decrypt this backup; use a current copy of the nodes' key ring: %w", errors.Join(errs...))
}
