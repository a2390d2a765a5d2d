// Package envelope encrypts the values that services store, with data keys that the key ring wraps.
//
// An envelope carries its wrapped data key, so the key ring alone opens it, in a restored cluster
// too. docs/internals/formats/keyring.md describes the format, which needs format version 6.
package envelope

import (
	"context"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"time"

	"github.com/runnel-io/runnel/auth/recent"
	"github.com/runnel-io/runnel/internal/lib/varint"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/stream"
)

const (
	// Version is the first byte of every envelope.
	Version = 1
	// MaxOverhead is the most bytes that an envelope adds to a value.
	MaxOverhead = 1000

	// cacheTime is how long a data key is used before the key ring is asked again. It bounds the
	// delay until a disabled key stops working.
	cacheTime  = 20 * time.Second
	cachedKeys = 1024
	kmsTimeout = 3 * time.Second
)

var errNoRing = stream.Errorf(stream.CodeKeyNotFound, "This node has no key ring. Start it with --keyring.")

// Ref is a data key in the form in which it may be stored.
type Ref struct {
	Purpose string `json:"purpose"` // for which the key was wrapped
	Wrapped []byte `json:"wrapped"`
}

func (r Ref) header() []byte {
	b := append(binary.AppendUvarint([]byte{Version}, uint64(len(r.Purpose))), r.Purpose...)
	return append(binary.AppendUvarint(b, uint64(len(r.Wrapped))), r.Wrapped...)
}

// Keys unwraps and caches the data keys of a node. It is safe for concurrent use. A nil Keys has
// no key ring.
type Keys struct {
	kms   keyring.KMS
	cache recent.Map[string, *Key] // by header
}

// New returns the Keys of a key ring, or nil if kms is nil.
func New(kms keyring.KMS) *Keys {
	if kms == nil {
		return nil
	}
	return &Keys{kms: kms, cache: recent.Map[string, *Key]{Size: cachedKeys}}
}

// Generate creates a data key, wrapped by the key with that ID, alias or ARN.
func (k *Keys) Generate(ctx context.Context, name, purpose string) (*Key, error) {
	if k == nil {
		return nil, errNoRing
	}
	ctx, cancel := context.WithTimeout(ctx, kmsTimeout)
	defer cancel()
	generated, err := k.kms.GenerateDataKey(ctx, name, purpose)
	if err != nil {
		return nil, kmsError(ctx, err)
	}
	return newKey(Ref{purpose, generated.Wrapped}, generated.Secret)
}

// Get unwraps a data key. Call it again for each request, so that disabling the key takes effect.
func (k *Keys) Get(ctx context.Context, ref Ref) (*Key, error) { return k.get(ctx, ref.header(), ref) }

func (k *Keys) get(ctx context.Context, header []byte, ref Ref) (*Key, error) {
	if k == nil {
		return nil, errNoRing
	}
	if key, ok := k.cache.Get(string(header)); ok && time.Since(key.unwrappedAt) < cacheTime {
		return key, nil
	}
	ctx, cancel := context.WithTimeout(ctx, kmsTimeout)
	defer cancel()
	secret, err := k.kms.Decrypt(ctx, ref.Wrapped, ref.Purpose)
	if err != nil {
		return nil, kmsError(ctx, err)
	}
	key, err := newKey(Ref{ref.Purpose, slices.Clone(ref.Wrapped)}, secret)
	if err == nil {
		k.cache.Put(string(header), key)
	}
	return key, err
}

func kmsError(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return stream.Wrap(stream.CodeKeyThrottled, err, "The key provider did not respond in time.")
	}
	return err
}

// Open returns the value in an envelope. The error is ErrInvalid, or says why the key cannot be used.
func (k *Keys) Open(ctx context.Context, sealed, place []byte) ([]byte, error) {
	r := varint.NewReader(sealed)
	r.Require(r.Byte() == Version)
	ref := Ref{r.Text(), r.Borrow()}
	encrypted := r.Rest()
	if r.Failed() {
		return nil, ErrInvalid
	}
	key, err := k.get(ctx, sealed[:len(sealed)-len(encrypted)], ref)
	if err != nil {
		return nil, err
	}
	return key.cipher.Decrypt(encrypted, place)
}

// Key is an unwrapped data key. It is safe for concurrent use.
type Key struct {
	ref         Ref
	header      []byte
	cipher      Cipher
	unwrappedAt time.Time
}

// newKey derives the cipher's secret, because a stream's data key also encrypts its blocks.
func newKey(ref Ref, secret keyring.Secret) (*Key, error) {
	header := ref.header()
	if len(header)+CipherOverhead > MaxOverhead {
		return nil, stream.Errorf(stream.CodeKeyInvalidState, "The wrapped data key has %d bytes, which is too long.", len(header))
	}
	derived, err := hkdf.Key(sha256.New, secret[:], nil, "runnel envelope 1", SecretBytes)
	if err != nil {
		return nil, err
	}
	cipher, err := NewCipher([SecretBytes]byte(derived))
	return &Key{ref: ref, header: header, cipher: cipher, unwrappedAt: time.Now()}, err
}

// Ref returns the key in the form in which it may be stored.
func (k *Key) Ref() Ref { return k.ref }

// Seal returns an envelope that holds value. Open must be given the same place.
func (k *Key) Seal(value, place []byte) []byte {
	sealed := make([]byte, 0, len(k.header)+len(value)+CipherOverhead)
	return k.cipher.Encrypt(append(sealed, k.header...), value, place)
}
