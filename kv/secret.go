package kv

import (
	"bytes"

	"github.com/runnel-io/runnel/storage/key"
)

// SecretPrefix begins the keys of items whose values must not enter a backup. After a restore, such
// an item exists with an empty value. A service must therefore never let users choose the first
// byte of a key.
const SecretPrefix = "\xffsecret/"

// redactRow implements kind.Kind.Redact.
func redactRow(k, v []byte) ([]byte, error) {
	if _, _, item, err := key.ParseKVItem(k); err != nil || !bytes.HasPrefix(item, []byte(SecretPrefix)) {
		return v, nil
	}
	var r itemRow
	if err := decodeRow(k, v, &r); err != nil {
		return nil, err
	}
	return encodeRow(&encoder{}, k, &itemRow{revision: r.revision}), nil
}
