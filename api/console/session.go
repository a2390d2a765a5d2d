package console

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strings"

	"github.com/runnel-io/runnel/auth"
)

const (
	cookieName = "runnel-session"
	// signingName is the service in the signature that signs a user in. No API accepts it.
	signingName = "runnel-console"
)

// Sessions issues, verifies and revokes the tokens in session cookies. It must be safe for concurrent use.
type Sessions interface {
	// Begin returns the token of a new session of an authenticated caller.
	Begin(ctx context.Context, c *auth.Caller) (token string, err error)
	// Resume is auth.Guard.Session, except that it also rejects a revoked token.
	Resume(r *http.Request, token, region string) (auth.Session, error)
	// End revokes a token and returns its session. The error is an *auth.Error if the token was not valid.
	End(r *http.Request, token string) (auth.Session, error)
	// Revoked reports whether this node knows that the token of s has been revoked. It does not block.
	Revoked(s *auth.Session, token string) bool
}

// guardSessions stores nothing.
type guardSessions struct{ guard *auth.Guard }

func (g guardSessions) Begin(_ context.Context, c *auth.Caller) (string, error) {
	return g.guard.SessionToken(c)
}

func (g guardSessions) Resume(r *http.Request, token, region string) (auth.Session, error) {
	return g.guard.Session(r, token, region)
}

func (g guardSessions) End(r *http.Request, token string) (auth.Session, error) {
	s, err := g.guard.Session(r, token, "")
	return s, cmp.Or(err, errors.New("this node does not store revoked sessions"))
}

func (guardSessions) Revoked(*auth.Session, string) bool { return false }

// sessionInfo is the response of every method of /_console/session.
type sessionInfo struct {
	Auth        auth.Mode `json:"auth"`
	SignedIn    bool      `json:"signedIn"`
	Region      string    `json:"region"`
	NowMs       int64     `json:"now"` // the page signs with the node's clock
	Account     string    `json:"account"`
	HomeAccount string    `json:"homeAccount"`
	NodeID      string    `json:"nodeId"`
	User        string    `json:"user,omitempty"`
	AccessKeyID string    `json:"accessKeyId,omitempty"`
	ExpiresMs   int64     `json:"expires,omitempty"`

	DisabledServices []string `json:"disabledServices,omitempty"`
	// Warning says why signing out has deleted the cookie without revoking the session.
	Warning string `json:"warning,omitempty"`
}

func (h *handler) serveSession(w http.ResponseWriter, r *http.Request) {
	switch r.Method {
	case http.MethodGet:
		h.describeSession(w, r, tokenOf(r))
	case http.MethodPost:
		h.signIn(w, r)
	case http.MethodDelete:
		h.signOut(w, r)
	default:
		rejectMethod(w, "GET, POST, DELETE")
	}
}

func (h *handler) describeSession(w http.ResponseWriter, r *http.Request, token string) {
	s, err := h.Sessions.Resume(r, token, "")
	if _, signedOut := errors.AsType[*auth.Error](err); err != nil && !signedOut {
		rejectCaller(w, err)
		return
	}
	info := sessionInfo{Auth: h.Mode, SignedIn: err == nil, Region: h.Home.Region, NowMs: h.Now().UnixMilli()}
	if info.SignedIn {
		info.HomeAccount, info.NodeID, info.DisabledServices = h.Home.Account, h.NodeID, h.DisabledServices
		info.Account, info.User, info.AccessKeyID = s.Caller.Account, s.Caller.User, s.Caller.AccessKeyID
	}
	if !s.Expires.IsZero() {
		info.ExpiresMs = s.Expires.UnixMilli()
	}
	writeJSON(w, http.StatusOK, info)
}

// signIn exchanges a signed request for a cookie, so the secret never leaves the page.
func (h *handler) signIn(w http.ResponseWriter, r *http.Request) {
	switch {
	case !h.Guard.Decides():
		writeError(w, http.StatusBadRequest, "ValidationException", "this node does not run with --auth strict, so there is no need to sign in")
		return
	case r.URL.RawQuery != "" || r.ContentLength != 0: // a presigned URL would be a credential for days
		writeError(w, http.StatusBadRequest, "ValidationException", "to sign in, send a request with a SigV4 Authorization header and no query or body")
		return
	}
	var token string
	caller, err := h.Guard.Authenticate(r, h.Guard.Payload(nil), signingName)
	if err == nil {
		token, err = h.Sessions.Begin(r.Context(), &caller)
	}
	h.audit(&caller, "runnel:ConsoleSignIn", err)
	if err != nil {
		rejectCaller(w, err)
		return
	}
	setCookie(w, r, token)
	h.describeSession(w, r, token)
}

// signOut deletes the cookie even if the session cannot be revoked, because the user may be about
// to leave a shared computer.
func (h *handler) signOut(w http.ResponseWriter, r *http.Request) {
	setCookie(w, r, "")
	if !h.Guard.Decides() {
		h.describeSession(w, r, "")
		return
	}
	info := sessionInfo{Auth: h.Mode, Region: h.Home.Region}
	s, err := h.Sessions.End(r, tokenOf(r))
	if _, noSession := errors.AsType[*auth.Error](err); !noSession {
		h.audit(&s.Caller, "runnel:ConsoleSignOut", err)
		if err != nil {
			info.Warning = "This browser is signed out, but a copy of its cookie would stay valid for up to 12 hours. " +
				"If there may be one, delete the access key. The session was not revoked: " + err.Error()
		}
	}
	info.NowMs = h.Now().UnixMilli()
	writeJSON(w, http.StatusOK, info)
}

// session returns the session of an API call, and audits a call that has none.
func (h *handler) session(r *http.Request, region string) (auth.Session, error) {
	s, err := h.Sessions.Resume(r, tokenOf(r), region)
	if err != nil {
		h.audit(&s.Caller, "runnel:ConsoleCall", err)
	}
	return s, err
}

func (h *handler) audit(by *auth.Caller, action string, err error) {
	call := auth.Call{Action: action, Stranger: err != nil}
	if err != nil {
		_, call.Code, _ = describeError(err)
	}
	h.Audit.Write(h.Now(), by, call)
}

func tokenOf(r *http.Request) string {
	if c, err := r.Cookie(cookieName); err == nil {
		return c.Value
	}
	return ""
}

// setCookie stores the token until the browser closes, or deletes the cookie if the token is "".
func setCookie(w http.ResponseWriter, r *http.Request, token string) {
	c := &http.Cookie{
		Name: cookieName, Value: token, Path: Path, HttpOnly: true, SameSite: http.SameSiteStrictMode,
		Secure: r.TLS != nil || strings.HasPrefix(r.Header.Get("Origin"), "https://"), // a proxy may have terminated TLS
	}
	if token == "" {
		c.MaxAge = -1
	}
	http.SetCookie(w, c)
}
