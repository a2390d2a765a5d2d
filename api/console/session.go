package console

import (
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
	s, err := h.Guard.Session(r, token, "")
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
		token, err = h.Guard.SessionToken(&caller)
	}
	h.audit(&caller, "runnel:ConsoleSignIn", err)
	if err != nil {
		rejectCaller(w, err)
		return
	}
	setCookie(w, r, token)
	h.describeSession(w, r, token)
}

func (h *handler) signOut(w http.ResponseWriter, r *http.Request) {
	if s, err := h.Guard.Session(r, tokenOf(r), ""); err == nil && h.Guard.Decides() {
		h.audit(&s.Caller, "runnel:ConsoleSignOut", nil)
	}
	setCookie(w, r, "")
	h.describeSession(w, r, "")
}

// session returns the session of an API call, and audits a call that has none.
func (h *handler) session(r *http.Request, region string) (auth.Session, error) {
	s, err := h.Guard.Session(r, tokenOf(r), region)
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
