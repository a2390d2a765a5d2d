package stream

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"strings"
)

// TokenLifeMs is the lifetime of shard iterators and pagination tokens, in milliseconds.
const TokenLifeMs = 300_000

// Token errors. Each API translates them into the errors of its protocol.
var (
	ErrInvalidToken = errors.New("token is malformed or was not issued by this cluster")
	ErrExpiredToken = errors.New("token is older than five minutes")
)

// TokenKey is a key that authenticates tokens. An ID of 0 means that the key is unset.
type TokenKey struct {
	ID     uint32
	Secret [32]byte
}

// Keyring holds the key that signs new tokens and the previous key, whose tokens are still
// accepted. It is safe for concurrent use.
type Keyring struct{ Current, Previous TokenKey }

// Iterator is the content of a shard iterator, which is the entire state of a polling reader.
type Iterator struct {
	Stream     StreamID
	StreamName string
	Shard      uint32
	Position   Position // next position to read
	IssuedMs   int64
}

const (
	tokenVersion  = 1
	tokenSumSize  = 16
	tokenOverhead = 1 + 4 + 8 // version, key, time
	kindIterator  = "iterator"

	// MaxTokenChars is the maximum length of a token.
	MaxTokenChars = 512
	// MaxPagePayload is the largest payload that fits in a token of MaxTokenChars.
	MaxPagePayload = MaxTokenChars*3/4 - tokenOverhead - tokenSumSize
)

// SealIterator encodes an iterator as a signed token of at most 512 characters.
func (k Keyring) SealIterator(it Iterator) string {
	p := binary.BigEndian.AppendUint64(nil, uint64(it.Stream))
	p = binary.BigEndian.AppendUint32(p, it.Shard)
	p = binary.BigEndian.AppendUint64(p, uint64(it.Position))
	p = append(p, it.StreamName...)
	return k.SealPage(kindIterator, it.IssuedMs, p)
}

// OpenIterator verifies and decodes an iterator token. It returns ErrInvalidToken if this keyring
// did not sign the token. If the token is too old, it returns ErrExpiredToken along with the
// iterator, so that the caller can report its age.
func (k Keyring) OpenIterator(token string, nowMs int64) (Iterator, error) {
	p, issued, err := k.OpenPage(kindIterator, token, nowMs)
	if err != nil && !errors.Is(err, ErrExpiredToken) {
		return Iterator{}, err
	}
	if len(p) < 20 || len(p) > 20+MaxNameBytes {
		return Iterator{}, ErrInvalidToken
	}
	return Iterator{
		Stream:     StreamID(binary.BigEndian.Uint64(p)),
		Shard:      binary.BigEndian.Uint32(p[8:]),
		Position:   Position(binary.BigEndian.Uint64(p[12:])),
		StreamName: string(p[20:]),
		IssuedMs:   issued,
	}, err
}

// SealPage returns a signed token that OpenPage accepts only with the same kind. The payload, at
// most MaxPagePayload bytes, is authenticated but not encrypted. Equal arguments produce equal
// tokens.
func (k Keyring) SealPage(kind string, issuedMs int64, payload []byte) string {
	b := make([]byte, 0, tokenOverhead+len(payload)+tokenSumSize)
	b = append(b, tokenVersion)
	b = binary.BigEndian.AppendUint32(b, k.Current.ID)
	b = binary.BigEndian.AppendUint64(b, uint64(issuedMs))
	b = append(b, payload...)
	return tokenText.EncodeToString(append(b, k.Current.sum(kind, b)...))
}

// OpenPage verifies a token of the given kind and returns its payload and issue time, even if the
// error is ErrExpiredToken. It accepts an issue time in the future, because the clock may have been
// set back.
func (k Keyring) OpenPage(kind, token string, nowMs int64) (payload []byte, issuedMs int64, err error) {
	if len(token) > MaxTokenChars || strings.ContainsAny(token, "\r\n") { // which base64 skips
		return nil, 0, ErrInvalidToken
	}
	b, err := tokenText.DecodeString(token)
	if err != nil || len(b) < tokenOverhead+tokenSumSize || b[0] != tokenVersion {
		return nil, 0, ErrInvalidToken
	}
	key, ok := k.find(binary.BigEndian.Uint32(b[1:]))
	body := b[:len(b)-tokenSumSize]
	if !ok || !hmac.Equal(b[len(body):], key.sum(kind, body)) {
		return nil, 0, ErrInvalidToken
	}
	issuedMs = int64(binary.BigEndian.Uint64(b[5:]))
	if nowMs > issuedMs && uint64(nowMs)-uint64(issuedMs) > TokenLifeMs {
		err = ErrExpiredToken
	}
	return body[tokenOverhead:], issuedMs, err
}

// tokenText has one text for each token.
var tokenText = base64.RawURLEncoding.Strict()

func (k Keyring) find(id uint32) (TokenKey, bool) {
	for _, key := range []TokenKey{k.Current, k.Previous} {
		if key.ID == id && id != 0 {
			return key, true
		}
	}
	return TokenKey{}, false
}

func (k TokenKey) sum(kind string, body []byte) []byte {
	mac := hmac.New(sha256.New, k.Secret[:])
	mac.Write([]byte(kind))
	mac.Write([]byte{0})
	mac.Write(body)
	return mac.Sum(nil)[:tokenSumSize]
}
