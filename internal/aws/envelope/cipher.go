package envelope

import (
	"crypto/cipher"
	"crypto/rand"
	"slices"

	"golang.org/x/crypto/chacha20poly1305"

	"github.com/runnel-io/runnel/stream"
)

const (
	// SecretBytes is the length of a Cipher's secret.
	SecretBytes = chacha20poly1305.KeySize
	// CipherOverhead is how many bytes a Cipher adds to a value.
	CipherOverhead = chacha20poly1305.NonceSizeX + chacha20poly1305.Overhead
)

// ErrInvalid means that a value is not what the key encrypted, or belongs in another place.
var ErrInvalid = stream.Errorf(stream.CodeCorrupt, "an encrypted value is corrupt, or does not match its key")

// Cipher encrypts values with XChaCha20-Poly1305. Its nonces are long enough to be random, so any
// number of nodes and restored clusters can share a secret. It is safe for concurrent use.
type Cipher struct{ aead cipher.AEAD }

// NewCipher returns the Cipher of a random secret.
func NewCipher(secret [SecretBytes]byte) (Cipher, error) {
	aead, err := chacha20poly1305.NewX(secret[:])
	return Cipher{aead}, err
}

// Encrypt appends the encrypted value to dst. place names where the value is stored; it is
// authenticated, so that the value cannot be moved elsewhere.
func (c Cipher) Encrypt(dst, value, place []byte) []byte {
	start := len(dst)
	dst = slices.Grow(dst, len(value)+CipherOverhead)[:start+chacha20poly1305.NonceSizeX]
	_, _ = rand.Read(dst[start:]) // never fails
	return c.aead.Seal(dst, dst[start:], value, place)
}

// Decrypt reverses Encrypt. The result shares no memory with its input.
func (c Cipher) Decrypt(encrypted, place []byte) ([]byte, error) {
	if len(encrypted) < CipherOverhead {
		return nil, ErrInvalid
	}
	const nonce = chacha20poly1305.NonceSizeX
	value, err := c.aead.Open(nil, encrypted[:nonce], encrypted[nonce:], place)
	if err != nil {
		return nil, ErrInvalid
	}
	return value, nil
}
