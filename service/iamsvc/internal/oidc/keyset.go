package oidc

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rsa"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math/big"
	"slices"
	"strings"

	"github.com/golang-jwt/jwt/v5"

	"github.com/runnel-io/runnel/internal/lib/textfile"
)

const (
	maxKeys    = 100
	minRSABits = 2048
	maxRSABits = 8192
)

// keySet holds public keys by their IDs, and all of them under "".
type keySet map[string][]jwt.VerificationKey

// webKey is a JSON Web Key (RFC 7517).
type webKey struct{ Kid, Kty, Use, N, E, Crv, X, Y string }

func readKeySet(name string) (keySet, error) {
	text, err := textfile.ReadFile(name, maxDocumentBytes)
	if err != nil {
		return nil, err
	}
	return parseKeySet(text)
}

// parseKeySet skips the keys that it cannot use, as the RFC asks.
func parseKeySet(text []byte) (keySet, error) {
	var document struct{ Keys []webKey }
	if err := json.Unmarshal(text, &document); err != nil {
		return nil, fmt.Errorf("not a JSON Web Key Set: %w", err)
	}
	set := keySet{}
	for _, k := range document.Keys {
		if key := k.public(); key != nil && (k.Use == "" || k.Use == "sig") {
			set[""] = append(set[""], key)
			if k.Kid != "" {
				set[k.Kid] = append(set[k.Kid], key)
			}
		}
	}
	if n := len(set[""]); n == 0 || n > maxKeys {
		return nil, fmt.Errorf("the key set must have 1 to %d signing keys of type EC, or RSA with at least %d bits", maxKeys, minRSABits)
	}
	return set, nil
}

var curves = map[string]func() elliptic.Curve{"P-256": elliptic.P256, "P-384": elliptic.P384, "P-521": elliptic.P521}

// public returns nil if the key is malformed, weak or of another type.
func (k webKey) public() jwt.VerificationKey {
	switch curve := curves[k.Crv]; {
	case k.Kty == "RSA":
		n, e := new(big.Int).SetBytes(decode(k.N)), new(big.Int).SetBytes(decode(k.E))
		if n.BitLen() >= minRSABits && n.BitLen() <= maxRSABits && e.BitLen() > 1 && e.BitLen() < 32 {
			return &rsa.PublicKey{N: n, E: int(e.Int64())}
		}
	case k.Kty == "EC" && curve != nil:
		const uncompressed = 4
		if key, err := ecdsa.ParseUncompressedPublicKey(curve(), slices.Concat([]byte{uncompressed}, decode(k.X), decode(k.Y))); err == nil {
			return key
		}
	}
	return nil
}

// decode returns nil for text that is not base64url.
func decode(text string) []byte {
	b, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(text, "="))
	if err != nil {
		return nil
	}
	return b
}
