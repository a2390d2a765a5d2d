package oidc

import (
	"crypto/rand"
	"crypto/rsa"
	"encoding/base64"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

func TestVerify(t *testing.T) {
	key, err := rsa.GenerateKey(rand.Reader, minRSABits)
	if err != nil {
		t.Fatal(err)
	}
	var keyID, fetches atomic.Int64
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/keys" {
			fmt.Fprintf(w, `{"issuer":"https://%s","jwks_uri":"https://%[1]s/keys"}`, r.Host)
			return
		}
		fetches.Add(1)
		fmt.Fprintf(w, `{"keys":[{"kty":"oct"},{"kty":"RSA","kid":"%d","e":"AQAB","n":%q}]}`, keyID.Load(), base64.RawURLEncoding.EncodeToString(key.N.Bytes()))
	}))
	defer server.Close()
	now := time.Unix(1_800_000_000, 0)
	v := NewVerifier(nil, server.Client().Transport, func() time.Time { return now }, slog.New(slog.DiscardHandler))
	signWith := func(method jwt.SigningMethod, secret any, changes jwt.MapClaims) string {
		claims := jwt.MapClaims{"iss": server.URL, "sub": "pod", "aud": []string{"other", "runnel"}, "exp": now.Unix() + 600}
		maps.Copy(claims, changes)
		token := jwt.NewWithClaims(method, claims)
		token.Header["kid"] = fmt.Sprint(keyID.Load())
		text, err := token.SignedString(secret)
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	sign := func(changes jwt.MapClaims) string { return signWith(jwt.SigningMethodRS256, key, changes) }
	const accepted = "pod runnel} <nil>"
	expect := func(token, want string) {
		t.Helper()
		if got := fmt.Sprint(v.Verify(t.Context(), token, server.URL, []string{"runnel"})); !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}

	good, other := sign(nil), sign(jwt.MapClaims{"sub": "admin"})
	expect(good, accepted)
	expect(other[:strings.LastIndex(other, ".")]+good[strings.LastIndex(good, "."):], "signature is invalid")
	expect(signWith(jwt.SigningMethodNone, jwt.UnsafeAllowNoneSignatureType, nil), "method none is invalid")
	expect(signWith(jwt.SigningMethodHS256, key.N.Bytes(), nil), "method HS256 is invalid")
	expect(sign(jwt.MapClaims{"iss": server.URL + "/other"}), "invalid issuer")
	expect(sign(jwt.MapClaims{"aud": "other"}), "not a client ID")
	expect(sign(jwt.MapClaims{"exp": now.Unix() - 61}), "expired")
	expect(sign(jwt.MapClaims{"exp": nil}), "exp claim is required")
	expect(sign(jwt.MapClaims{"nbf": now.Unix() + 61}), "not valid yet")
	expect(sign(jwt.MapClaims{"sub": ""}), "sub claim")

	keyID.Add(1) // the issuer rotates its key
	expect(sign(nil), "no key with the ID")
	now = now.Add(2 * minReload)
	expect(sign(nil), accepted)
	expect(good, "no key with the ID")
	if n := fetches.Load(); n != 2 {
		t.Errorf("the keys were fetched %d times, want 2", n)
	}

	v.files = map[string]string{server.URL: filepath.Join(t.TempDir(), "missing")} // loads fail from now on
	now = now.Add(2 * refreshAfter)
	expect(sign(nil), accepted)
	now = now.Add(maxKeyAge)
	expect(sign(nil), ErrNoKeys.Error())
}

func FuzzKeySet(f *testing.F) {
	f.Add([]byte(`{"keys":[{"kty":"RSA","n":"AQAB","e":"AQAB"},{"kty":"EC","crv":"P-256","x":"AA","y":"!"}]}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		if set, err := parseKeySet(text); err == nil && (len(set[""]) == 0 || slices.Contains(set[""], nil)) {
			t.Errorf("accepted a set without usable keys: %s", text)
		}
	})
}
