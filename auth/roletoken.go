package auth

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base32"
	"encoding/base64"
	"encoding/json"
	"strings"

	"github.com/runnel-io/runnel/stream"
)

const (
	// tokenPrefix begins the token of a role's session. The token of an access key contains no dot.
	tokenPrefix    = "r1."
	maxTokenBytes  = 8192
	cachedSessions = 1024
)

var errNewerKey = stream.Errorf(stream.CodeUnavailable, "This node has not yet received the key that sealed the session token. Try again.")

// tokenClaims is the content of a token.
type tokenClaims struct {
	RoleSession
	KeyID uint32 `json:"kid"`
}

// Seal returns the temporary credentials of a session. All three parts derive from the session and a
// token key of the cluster, so every node can verify them, and neither nodes nor backups hold them.
// Strict mode rejects what the zero key seals. docs/internals/formats/roles.md describes the format.
func (s *RoleSession) Seal(key stream.TokenKey) (accessKeyID, secret, token string) {
	claims, _ := json.Marshal(tokenClaims{*s, key.ID}) // strings and numbers always encode
	return seal(tokenPrefix+base64.RawURLEncoding.EncodeToString(claims), key)
}

func seal(body string, key stream.TokenKey) (accessKeyID, secret, token string) {
	derive := func(purpose string) []byte {
		mac := hmac.New(sha256.New, key.Secret[:])
		mac.Write([]byte("session-" + purpose + "\x00" + body))
		return mac.Sum(nil)
	}
	accessKeyID = "ASIA" + base32.StdEncoding.EncodeToString(derive("id")[:10])
	secret = base64.RawURLEncoding.EncodeToString(derive("secret")[:30])
	token = body + "." + base64.RawURLEncoding.EncodeToString(derive("token")[:18])
	return accessKeyID, secret, token
}

// decodeToken returns the session that a token claims, and the part of the token that its seal covers.
// It verifies nothing.
func decodeToken(token string) (_ tokenClaims, body string, ok bool) {
	rest, ok := strings.CutPrefix(token, tokenPrefix)
	if !ok || len(token) > maxTokenBytes {
		return tokenClaims{}, "", false
	}
	var s tokenClaims
	encoded, _, _ := strings.Cut(rest, ".")
	claims, err := base64.RawURLEncoding.DecodeString(encoded)
	ok = err == nil && json.Unmarshal(claims, &s) == nil && s.ID != "" && s.ExpiresSec > 0 && s.account() != ""
	return s, tokenPrefix + encoded, ok
}

// verifiedSession is a token whose seal is correct. That never changes, so it can be cached.
type verifiedSession struct {
	session     RoleSession
	accessKeyID string
	key         Key
}

// identifySession makes c the session of a token, and returns the key that must have signed the request.
func (g *Guard) identifySession(c *Caller, token string) (Key, error) {
	v, err := g.verifyToken(token)
	if err != nil {
		return Key{}, err
	}
	if v.accessKeyID != c.AccessKeyID {
		return Key{}, errUnrecognized
	}
	c.User, c.Role = "", v.session
	_, err = g.role(&v.session, v.key.Account, g.cfg.Now())
	return v.key, err
}

func (g *Guard) verifyToken(token string) (*verifiedSession, error) {
	if v, ok := g.sessions.Get(token); ok {
		return v, nil
	}
	claims, body, ok := decodeToken(token)
	if !ok || claims.KeyID == 0 || g.roles == nil {
		return nil, errUnrecognized
	}
	ring := g.roles.Keyring()
	key := ring.Current
	switch {
	case claims.KeyID == ring.Previous.ID:
		key = ring.Previous
	case claims.KeyID == key.ID+1, key.ID == 0: // a node that has just joined has the zero key, which anyone can use
		return nil, errNewerKey
	}
	id, secret, want := seal(body, key)
	if !hmac.Equal([]byte(token), []byte(want)) {
		return nil, errUnrecognized
	}
	v := &verifiedSession{claims.RoleSession, id, Key{Secret: secret, Account: claims.account()}}
	g.sessions.Put(want, v)
	return v, nil
}
