package store

import (
	"crypto/sha256"
	"encoding/binary"

	"github.com/runnel-io/runnel/internal/aws/envelope"
	"github.com/runnel-io/runnel/internal/lib/varint"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/tablesvc/internal/attr"
	"github.com/runnel-io/runnel/stream"
)

// This file defines the keys and values of docs/internals/formats/tables.md.

const rowVersion = 1

// registry has a key for each partition in which a table was ever created.
const registry kv.Partition = "tables"

// The first byte of a key.
const (
	spaceDefinition = 'd'
	spaceTableCount = 'n'
	spaceDraining   = 'o' // streams that a table no longer sends to
	spaceTable      = 't'
	spaceWork       = 'w' // tables that need background work
	spaceTemporary  = 'x' // request tokens and tombstones
)

// The byte that follows the prefix of a table's items or of an index.
const (
	partBytes   = 'b'
	partCount   = 'c'
	partCursor  = 'f'
	partRows    = 'r'
	partSkipped = 's'
)

func named(space byte, name string) []byte { return append([]byte{space}, name...) }

func tokenKey(token string) []byte { return named(spaceTemporary, "k"+token) }

func tombstoneKey(itemKey []byte) []byte { return append([]byte{spaceTemporary}, itemKey...) }

func (t *Table) prefix() []byte {
	const typicalKeyBytes = 80
	return append(append(make([]byte, 0, typicalKeyBytes), spaceTable), t.ID[:]...)
}

// indexPrefix covers all rows of an index. A nil index, here and below, is the table's own items.
func (t *Table) indexPrefix(x *Index) []byte {
	var number uint32
	if x != nil {
		number = x.Number
	}
	return binary.BigEndian.AppendUint32(t.prefix(), number)
}

func (t *Table) part(x *Index, part byte) []byte { return append(t.indexPrefix(x), part) }

// collectionKey is the prefix of the rows with one hash key. It starts with a digest of that key, so
// that equal ranges of digests make even segments for a parallel scan.
func (t *Table) collectionKey(x *Index, hash attr.Value) []byte {
	if t.Encryption != nil {
		return t.secrets.appendBlinded(t.part(x, partRows), attr.AppendKey(nil, hash))
	}
	k := append(t.part(x, partRows), 0, 0, 0, 0)
	start := len(k)
	k = attr.AppendKey(k, hash)
	digest := sha256.Sum256(k[start:])
	copy(k[start-4:start], digest[:])
	return k
}

// expiryKey is the prefix of the expiry index's rows for one time.
func (t *Table) expiryKey(seconds attr.Value) []byte {
	return attr.AppendKey(t.part(t.Expiry, partRows), seconds)
}

// rowKey returns the key of an item's row. The item must have valid key attributes.
func (t *Table) rowKey(x *Index, item attr.Item) (k []byte) {
	schema := t.Schema(x)
	if hash := item.Get(schema.Hash.Name); x != nil && x == t.Expiry {
		k = t.expiryKey(hash)
	} else {
		k = t.collectionKey(x, hash)
	}
	if schema.Sort.Name != "" {
		k = attr.AppendKey(k, item.Get(schema.Sort.Name))
	}
	if x == nil {
		return k
	}
	// Index keys need not be unique, so the primary key follows them.
	if t.Encryption == nil {
		return t.appendPrimaryKey(k, item)
	}
	k = t.secrets.appendBlinded(k, attr.AppendKey(nil, item.Get(t.Key.Hash.Name)))
	if t.Key.Sort.Name != "" {
		k = attr.AppendKey(k, item.Get(t.Key.Sort.Name))
	}
	return k
}

func (t *Table) appendPrimaryKey(k []byte, item attr.Item) []byte {
	for _, a := range t.Key.Attributes() {
		k = attr.AppendKey(k, item.Get(a.Name))
	}
	return k
}

// rowHeader begins the value of an item, index entry, tombstone or request token.
func rowHeader(timeUs int64, bodyBytes int) []byte {
	b := append(make([]byte, 0, 1+binary.MaxVarintLen64+bodyBytes), rowVersion)
	return binary.AppendUvarint(b, uint64(timeUs))
}

// encodeItem returns the value of the row with that key.
func (t *Table) encodeItem(key []byte, timeUs int64, item attr.Item) []byte {
	size := item.Size() + 8*len(item)
	if t.Encryption == nil {
		return item.Encode(rowHeader(timeUs, size))
	}
	body := item.Encode(make([]byte, 0, size))
	return t.secrets.rows.Encrypt(rowHeader(timeUs, len(body)+envelope.CipherOverhead), body, key)
}

// splitRow reverses rowHeader. It returns zeros for an absent row.
func splitRow(row kv.Item) (timeUs int64, body []byte, err error) {
	if row.Revision == 0 {
		return 0, nil, nil
	}
	r := varint.NewReader(row.Value)
	r.Require(r.Byte() == rowVersion)
	if timeUs, body = r.Int64(), r.Rest(); r.Failed() {
		return 0, nil, errUnreadable(row)
	}
	return timeUs, body, nil
}

// decodeItem returns a nil item for an absent row.
func (t *Table) decodeItem(row kv.Item) (item attr.Item, timeUs int64, err error) {
	timeUs, body, err := splitRow(row)
	if err != nil || row.Revision == 0 {
		return nil, 0, err
	}
	if t.Encryption != nil {
		if body, err = t.secrets.rows.Decrypt(body, row.Key); err != nil {
			return nil, 0, errUnreadable(row)
		}
	}
	if item, err = attr.DecodeItem(body); err != nil {
		return nil, 0, errUnreadable(row)
	}
	return item, timeUs, nil
}

func errUnreadable(row kv.Item) error {
	return stream.Errorf(stream.CodeCorrupt, "table row %.32x is corrupt or was written by a newer version of Runnel", row.Key)
}

func unchanged(row kv.Item) kv.Condition { return kv.Condition{Key: row.Key, Revision: row.Revision} }
