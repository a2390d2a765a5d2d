package testenv

import (
	"crypto/sha256"
	"encoding/base64"
	"math/rand/v2"
	"strings"
)

// Noise returns n bytes that no codec can shrink, for tests that depend on stored sizes. The same seed
// gives the same bytes, so records that share a block need different seeds.
func Noise(seed string, n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8(sha256.Sum256([]byte(seed))).Read(b) // It never fails.
	return b
}

// NoiseLine is like Noise, but has no line breaks. No codec shrinks it.
func NoiseLine(seed string, n int) string {
	return strings.NewReplacer("\n", "n", "\r", "r").Replace(string(Noise(seed, n)))
}

// NoiseText is like Noise, but returns characters that are safe in lines and in JSON strings. The codec "small"
// saves a quarter of them, and so does the default codec in blocks of 128 KiB or more.
func NoiseText(seed string, n int) string {
	return base64.RawURLEncoding.EncodeToString(Noise(seed, n))[:n]
}
