package testenv

import (
	"crypto/sha256"
	"encoding/base64"
	"math/rand/v2"
)

// Noise returns n bytes that no codec can shrink, for tests that depend on stored sizes. The same seed
// gives the same bytes, so records that share a block need different seeds.
func Noise(seed string, n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8(sha256.Sum256([]byte(seed))).Read(b) // It never fails.
	return b
}

// NoiseText is like Noise, but returns characters that are safe in lines and in JSON strings. The default
// codec cannot shrink them; the codec "small" saves a quarter.
func NoiseText(seed string, n int) string {
	return base64.RawURLEncoding.EncodeToString(Noise(seed, n))[:n]
}
