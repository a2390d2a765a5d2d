package dispatch

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/subtle"
	"encoding/base64"
	"encoding/binary"

	"github.com/runnel-io/runnel/service/queuesvc/internal/ledger"
	"github.com/runnel-io/runnel/stream"
)

// The layout of a receipt handle is drawn in docs/internals/formats/queues.md.
const (
	handleVersion = 1
	handleFields  = 22
	handleBytes   = 36 // a multiple of 3, so that a handle has only one spelling
	handleChars   = handleBytes / 3 * 4
)

func newHandleKey(secret [16]byte) cipher.Block {
	key, _ := aes.NewCipher(secret[:]) // fails only for another length
	return key
}

// handleCodec converts between receipts and handles. It is not safe for concurrent use.
type handleCodec struct {
	key cipher.Block // differs for each queue
	raw [handleBytes]byte
	sum [aes.BlockSize]byte
}

// tag returns the CBC-MAC of the fields, which is secure because they have a fixed length. It is
// computed twice for each record, and costs much less than an HMAC.
func (c *handleCodec) tag() []byte {
	c.key.Encrypt(c.sum[:], c.raw[:])
	subtle.XORBytes(c.sum[:], c.sum[:], c.raw[aes.BlockSize:handleFields])
	c.key.Encrypt(c.sum[:], c.sum[:])
	return c.sum[:handleBytes-handleFields]
}

func (c *handleCodec) append(text []byte, r ledger.Receipt) []byte {
	c.raw[0], c.raw[1] = handleVersion, byte(r.Lane)
	binary.BigEndian.PutUint32(c.raw[2:], r.Shard)
	binary.BigEndian.PutUint64(c.raw[6:], uint64(r.Position))
	binary.BigEndian.PutUint64(c.raw[14:], r.Delivery)
	copy(c.raw[handleFields:], c.tag())
	return base64.RawURLEncoding.AppendEncode(text, c.raw[:])
}

func (c *handleCodec) parse(handle string, in ledger.Lane) (ledger.Receipt, ledger.Outcome) {
	if len(handle) != handleChars {
		return ledger.Receipt{}, ledger.Invalid
	}
	n, err := base64.RawURLEncoding.Decode(c.raw[:], []byte(handle))
	if err != nil || n != handleBytes || c.raw[0] != handleVersion || subtle.ConstantTimeCompare(c.tag(), c.raw[handleFields:]) != 1 {
		return ledger.Receipt{}, ledger.Invalid
	}
	if ledger.Lane(c.raw[1]) != in {
		return ledger.Receipt{}, ledger.WrongLane
	}
	return ledger.Receipt{
		Lane: in, Shard: binary.BigEndian.Uint32(c.raw[2:]),
		Position: stream.Position(binary.BigEndian.Uint64(c.raw[6:])), Delivery: binary.BigEndian.Uint64(c.raw[14:]),
	}, ledger.Done
}
