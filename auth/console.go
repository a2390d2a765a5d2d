package auth

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/runnel-io/runnel/stream"
)

const (
	sessionLifetime = 12 * time.Hour
	sessionVersion  = "1"
	viaConsole      = "console"
)

var errNoSession = &Error{Code: CodeUnrecognized, Message: "You are not signed in, or your session has ended. Sign in with an access key."}

// Session is a user of the web console. Outside strict mode it is anonymous and does not expire.
type Session struct {
	Caller  Caller
	Expires time.Time
	// Operator lets the call use an operator method without a policy. Strict mode ignores it.
	Operator bool
	// Service is set if the session is not the console's, but that of a service which acts for Caller.
	Service string
	// Operation, if set, is the only AWS operation that the service's request may run.
	Operation string
}

type sessionKey struct{}

// WithSession returns the context of a call that the console or a service makes for s. The APIs then take the
// caller from s in place of a signature, and authorize it as usual.
func WithSession(ctx context.Context, s Session) context.Context {
	s.Caller.via = cmp.Or(s.Service, viaConsole)
	return context.WithValue(ctx, sessionKey{}, &s)
}

// SessionOf returns the session that WithSession put in ctx, or nil.
func SessionOf(ctx context.Context) *Session {
	s, _ := ctx.Value(sessionKey{}).(*Session)
	return s
}

// SessionToken returns a token for an authenticated caller; the guard must be in strict mode. The
// token is signed with the caller's own secret, so every node can verify it and none stores it.
// docs/internals/formats/tokens.md describes it.
func (g *Guard) SessionToken(c *Caller) (string, error) {
	if !c.isKey() {
		return "", &Error{Code: CodeUnrecognized, Message: "The console does not accept a role's temporary credentials. Sign in with an access key."}
	}
	now := g.cfg.Now()
	key, err := g.key(c.AccessKeyID, now)
	if err != nil {
		return "", err
	}
	return sessionToken(c.AccessKeyID, key, now.Add(sessionLifetime).Unix()), nil
}

func sessionToken(id string, key Key, expiresSec int64) string {
	text := sessionVersion + "." + base64.RawURLEncoding.EncodeToString([]byte(id)) + "." + strconv.FormatInt(expiresSec, 10)
	mac := hmac.New(sha256.New, []byte("runnel-console-session"+key.Secret))
	mac.Write([]byte(text + "\n" + key.SessionToken))
	return text + "." + base64.RawURLEncoding.EncodeToString(mac.Sum(nil))
}

// Session returns the session of the browser that sent r with a token, in a region ("" for the
// cluster's own). The error is an *Error if the user must sign in. Outside strict mode the token is ignored.
func (g *Guard) Session(r *http.Request, token, region string) (Session, error) {
	s := Session{Caller: g.anonymous(r)}
	s.Caller.via = viaConsole
	if region != "" && !g.isRegion(region) {
		return s, stream.Errorf(stream.CodeValidation, "invalid region %.100q: use a name such as eu-west-1", region)
	}
	s.Caller.Region = cmp.Or(region, s.Caller.Region)
	if g.cfg.Mode != Strict {
		return s, nil
	}
	s.Caller.Account = "" // until the token is verified
	parts := strings.SplitN(token, ".", 4)
	if len(parts) != 4 {
		return s, errNoSession
	}
	// A malformed field fails the comparison with the token that is built from these values.
	id, _ := base64.RawURLEncoding.DecodeString(parts[1])
	expiresSec, _ := strconv.ParseInt(parts[2], 10, 64)
	now := g.cfg.Now()
	key, err := g.key(string(id), now)
	if err != nil && stream.CodeOf(err) == stream.CodeUnavailable {
		return s, err
	}
	if err != nil || !hmac.Equal([]byte(token), []byte(sessionToken(string(id), key, expiresSec))) || now.Unix() >= expiresSec {
		return s, errNoSession
	}
	s.Caller.AccessKeyID, s.Caller.User = string(id), cmp.Or(key.User, string(id))
	s.Caller.Account, s.Expires = cmp.Or(key.Account, g.cfg.Home.Account), time.Unix(expiresSec, 0)
	return s, nil
}
