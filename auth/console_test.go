package auth

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/runnel-io/runnel/stream"
)

// annsToken was computed with Python's hmac module, following docs/internals/formats/tokens.md.
const annsToken = "1.QU5O.1793836800.8Yk2--czWY2qctA8bLAuaqNxTZKlmnuApEh4WwO6wGU"

func TestSessionTokenFormat(t *testing.T) {
	if got, err := guard(Strict, newBook()).SessionToken(&Caller{AccessKeyID: "ANN"}); err != nil || got != annsToken {
		t.Errorf("token = %q, %v; want %q", got, err, annsToken)
	}
}

func TestSessionValidity(t *testing.T) {
	ann := newBook().keys["ANN"]
	for name, c := range map[string]struct {
		key          Key
		later, stale time.Duration
		want         string
	}{
		"last second":         {key: ann, later: sessionLifetime - time.Second},
		"expired":             {key: ann, later: sessionLifetime, want: CodeUnrecognized},
		"disabled key":        {key: Key{Secret: ann.Secret, Disabled: true}, want: CodeUnrecognized},
		"expired key":         {key: Key{Secret: ann.Secret, Expires: noon}, want: CodeUnrecognized},
		"other secret":        {key: Key{Secret: "other"}, want: CodeUnrecognized},
		"other session token": {key: Key{Secret: ann.Secret, SessionToken: "x"}, want: CodeUnrecognized},
		"isolated node":       {key: ann, stale: 2 * maxStale, want: stream.CodeUnavailable.String()},
	} {
		g := New(Config{Mode: Strict, Keys: &book{keys: map[string]Key{"ANN": c.key}, age: c.stale}, Now: func() time.Time { return noon.Add(c.later) }})
		s, err := g.Session(httptest.NewRequest(http.MethodGet, "/", nil), annsToken, "")
		if codeOf(err) != c.want || (s.Caller.User == "ann") != (err == nil) {
			t.Errorf("%s: user %q, error %v; want code %q", name, s.Caller.User, err, c.want)
		}
	}
}

func FuzzSession(f *testing.F) {
	f.Add(annsToken)
	f.Add(sessionToken("UNKNOWN", Key{}, noon.Unix()+1))
	for i := range len(annsToken) {
		f.Add(annsToken[:i])
		f.Add(annsToken[:i] + "9" + annsToken[i+1:])
	}
	g, r := guard(Strict, newBook()), httptest.NewRequest(http.MethodGet, "/", nil)
	f.Fuzz(func(t *testing.T, token string) {
		if _, err := g.Session(r, token, ""); (err == nil) != (token == annsToken) {
			t.Errorf("token %q: error %v", token, err)
		}
	})
}
