// Package signout makes the web console's sessions revocable.
//
// A session is a signed token that no node stores. Signing out adds the session's ID to a metadata
// document of its access key, where it stays until the token has expired. docs/internals/formats/sessions.md
// describes the token and the document.
package signout

import (
	"context"
	"crypto/rand"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/stream"
)

// timeout bounds the wait for the metadata leader. It leaves time for an election.
const timeout = 10 * time.Second

var (
	errRevoked   = &auth.Error{Code: auth.CodeUnrecognized, Message: "You have signed out of this session. Sign in with an access key."}
	errNoLeader  = stream.Errorf(stream.CodeUnavailable, "this node cannot reach the leader of the cluster's metadata, which knows the revoked sessions")
	errTooOften  = stream.Errorf(stream.CodeUnavailable, "too many sessions of this access key are signing out at once")
	errOldFormat = stream.Errorf(stream.CodeValidation, `revoking a session needs format version %d; upgrade every node, then run "runnel cluster finalize"`, metadata.VersionRepair)
)

// Metadata is the part of *broker.Broker that Sessions uses.
type Metadata interface {
	Topology() *metadata.Topology
	Document(ctx context.Context, name string) (*broker.Document, error)
	Documents(ctx context.Context, prefix string) ([]*broker.Document, error)
	LocalDocument(name string) *broker.Document
	SetDocument(ctx context.Context, name string, version uint32, value []byte) error
}

// Sessions implements console.Sessions for strict mode. It is safe for concurrent use.
type Sessions struct {
	meta Metadata
	auth auth.Config
	pace pacer
}

// New returns the sessions of the access keys in cfg.
func New(meta Metadata, cfg auth.Config) *Sessions {
	cfg.Mode = auth.Strict
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	return &Sessions{meta: meta, auth: cfg}
}

// revocable reports whether every node knows the format of session IDs and revocations.
func (s *Sessions) revocable() bool { return s.meta.Topology().Version >= metadata.VersionRepair }

// A token is ID~SIGNED, where SIGNED is a token of auth.Guard. Before format version 6 it is just SIGNED.
const separator = "~"

func split(token string) (id, signed string) {
	if id, signed, ok := strings.Cut(token, separator); ok && id != "" {
		return id, signed
	}
	return "", token
}

// nameOf returns what identifies a verified session among those of its key.
func nameOf(session *auth.Session, token string) string {
	if id, _ := split(token); id != "" {
		return id
	}
	return strconv.FormatInt(session.Expires.Unix(), 10) // nothing else varies in such a token
}

// sessionKeys makes the signature of a token cover a session's ID, so that the holder of a revoked
// token can neither change the ID nor remove it.
type sessionKeys struct {
	auth.Keys
	id           string
	evenDisabled bool
}

func (k sessionKeys) Key(keyID string) (auth.Key, bool) {
	key, ok := k.Keys.Key(keyID)
	if k.id != "" {
		key.SessionToken += "\n" + k.id
	}
	key.Disabled = key.Disabled && !k.evenDisabled
	return key, ok
}

func (s *Sessions) guard(keys sessionKeys) *auth.Guard {
	cfg := s.auth
	keys.Keys = cfg.Keys
	cfg.Keys = keys
	return auth.New(cfg)
}

// Begin implements console.Sessions.
func (s *Sessions) Begin(_ context.Context, c *auth.Caller) (string, error) {
	if !s.revocable() {
		return s.guard(sessionKeys{}).SessionToken(c)
	}
	id := rand.Text()
	signed, err := s.guard(sessionKeys{id: id}).SessionToken(c)
	return id + separator + signed, err
}

// Resume implements console.Sessions. It reads the revocations after a read barrier, so a node that
// lags behind returns an error instead of accepting a revoked token.
func (s *Sessions) Resume(r *http.Request, token, region string) (auth.Session, error) {
	id, signed := split(token)
	session, err := s.guard(sessionKeys{id: id}).Session(r, signed, region)
	if err != nil {
		return session, err
	}
	ctx, cancel := context.WithTimeout(r.Context(), timeout)
	defer cancel()
	doc, err := s.meta.Document(ctx, documentName(session.Caller.AccessKeyID))
	if err != nil {
		return session, errNoLeader
	}
	if covers(doc, &session, token) {
		return session, errRevoked
	}
	return session, nil
}

// Revoked implements console.Sessions.
func (s *Sessions) Revoked(session *auth.Session, token string) bool {
	return covers(s.meta.LocalDocument(documentName(session.Caller.AccessKeyID)), session, token)
}

// covers reports whether doc revokes a session. A document that cannot be read revokes all.
func covers(doc *broker.Document, session *auth.Session, token string) bool {
	list, err := decode(doc)
	return err != nil || list.has(nameOf(session, token), session.Expires.Unix())
}

// End implements console.Sessions. It also revokes a session of a disabled key, which would
// otherwise return when the key is enabled.
func (s *Sessions) End(r *http.Request, token string) (auth.Session, error) {
	id, signed := split(token)
	session, err := s.guard(sessionKeys{id: id, evenDisabled: true}).Session(r, signed, "")
	if err != nil {
		return session, err
	}
	// Closing the tab right after signing out must not keep the session alive.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), timeout)
	defer cancel()
	for {
		err := s.revoke(ctx, &session, token)
		if code := stream.CodeOf(err); err == nil || code == stream.CodeValidation || code == stream.CodeLimitExceeded || code == stream.CodeDiskFull {
			return session, err
		}
		if !retry.Sleep(ctx, 50*time.Millisecond) { // another session of the key has signed out meanwhile, or the leader has changed
			return session, err
		}
	}
}

// revoke makes one attempt, and is safe to repeat.
func (s *Sessions) revoke(ctx context.Context, session *auth.Session, token string) error {
	keyID := session.Caller.AccessKeyID
	doc, err := s.meta.Document(ctx, documentName(keyID))
	switch {
	case err != nil:
		return errNoLeader
	case !s.revocable():
		return errOldFormat
	case covers(doc, session, token):
		return nil
	case !s.pace.allow(keyID, s.auth.Now()):
		return errTooOften
	}
	list, _ := decode(doc) // covers has decoded it
	list.dropExpired(s.auth.Now())
	list.add(nameOf(session, token), session.Expires.Unix())
	var version uint32
	if doc != nil {
		version = doc.Version
	}
	return s.meta.SetDocument(ctx, documentName(keyID), version, list.encode())
}
