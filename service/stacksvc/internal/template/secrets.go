package template

import (
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// Mask is shown in place of a secret.
const Mask = "****"

// Secrets are NoEcho and SecureString values, and the texts that functions have made of them.
type Secrets []string

// minEmbedded is the length from which a secret inside a longer text is taken for no coincidence.
const minEmbedded = 4

// In reports whether a value contains one of the secrets.
func (s Secrets) In(value any) (found bool) {
	eachLeaf(value, func(leaf any) {
		text, _ := Text(leaf)
		found = found || slices.ContainsFunc(s, func(secret string) bool {
			return text == secret || len(secret) >= minEmbedded && strings.Contains(text, secret)
		})
	})
	return found
}

// Hide returns a message without the secrets, also where it has quoted or shortened them.
func (s Secrets) Hide(message string) string {
	const minPrefix = 8
	hidden := make([]bool, len(message))
	for _, secret := range s {
		quoted := strconv.Quote(secret)
		for _, form := range []string{secret, quoted[1 : len(quoted)-1], url.QueryEscape(secret)} {
			for start := range len(message) {
				n := 0
				for n < len(form) && start+n < len(message) && form[n] == message[start+n] {
					n++
				}
				for i := 0; n >= min(len(form), minPrefix) && i < n; i++ {
					hidden[start+i] = true
				}
			}
		}
	}
	var shown strings.Builder
	for i := range len(message) {
		if !hidden[i] {
			shown.WriteByte(message[i])
		} else if i == 0 || !hidden[i-1] {
			shown.WriteString(Mask)
		}
	}
	return strings.ToValidUTF8(shown.String(), "")
}
