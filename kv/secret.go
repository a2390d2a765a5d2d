package kv

import (
	"bytes"

	"github.com/runnel-io/runnel/kv/internal/rowform"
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
	var r rowform.Item
	if err := rowform.Decode(k, v, &r); err != nil {
		return nil, err
	}
	return rowform.Encode(&rowform.Encoder{}, k, &rowform.Item{Revision: r.Revision}), nil
}
