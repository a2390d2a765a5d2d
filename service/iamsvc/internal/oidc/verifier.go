package oidc

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/runnel-io/runnel/internal/lib/textfile"
)

const (
	maxDocumentBytes = 256 << 10
	fetchTimeout     = 5 * time.Second
	// minReload limits the loads that tokens with unknown key IDs can cause.
	minReload = 10 * time.Second
	// refreshAfter is how long a key that its issuer has withdrawn still works.
	refreshAfter = 5 * time.Minute
	// maxKeyAge is how long keys outlast an outage of their issuer.
	maxKeyAge = time.Hour
)

// Verifier verifies tokens, and caches the keys of their issuers. It is safe for concurrent use.
type Verifier struct {
	files   map[string]string
	client  *http.Client
	now     func() time.Time
	log     *slog.Logger
	issuers sync.Map // *issuerKeys by URL
}

type issuerKeys struct {
	mu            sync.Mutex // held during a load
	keys          keySet
	tried, loaded time.Time
}

// NewVerifier returns a Verifier that reads the keys of some issuers from files, and fetches the keys of
// others through transport, which may be nil. It follows no redirects.
func NewVerifier(files map[string]string, transport http.RoundTripper, now func() time.Time, log *slog.Logger) *Verifier {
	noRedirects := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return &Verifier{files: files, client: &http.Client{Transport: transport, CheckRedirect: noRedirects}, now: now, log: log}
}

// CheckFiles returns an error unless every file has a usable key.
func (v *Verifier) CheckFiles() error {
	for _, name := range v.files {
		if _, err := readKeySet(name); err != nil {
			return fmt.Errorf("--oidc-keys: %s: %w", name, err)
		}
	}
	return nil
}

// keys returns an issuer's keys with an ID, or all of them if id is "".
func (v *Verifier) keys(ctx context.Context, issuer, id string) (jwt.VerificationKeySet, error) {
	entry, _ := v.issuers.LoadOrStore(issuer, &issuerKeys{})
	c := entry.(*issuerKeys)
	c.mu.Lock()
	defer c.mu.Unlock()
	now := v.now()
	if (len(c.keys[id]) == 0 || now.Sub(c.loaded) > refreshAfter) && now.Sub(c.tried).Abs() > minReload {
		c.tried = now
		if keys, err := v.load(ctx, issuer); err != nil {
			v.log.Warn("cannot load the keys of an OpenID Connect issuer", "issuer", issuer, "error", err)
		} else {
			c.keys, c.loaded = keys, now
		}
	}
	switch {
	case now.Sub(c.loaded) > maxKeyAge:
		return jwt.VerificationKeySet{}, ErrNoKeys
	case len(c.keys[id]) == 0:
		return jwt.VerificationKeySet{}, fmt.Errorf("the issuer has no key with the ID %.100q", id)
	}
	return jwt.VerificationKeySet{Keys: c.keys[id]}, nil
}

func (v *Verifier) load(ctx context.Context, issuer string) (keySet, error) {
	if name := v.files[issuer]; name != "" {
		return readKeySet(name)
	}
	// Other callers depend on this load, so the one who has caused it must not be able to cancel it.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), fetchTimeout)
	defer cancel()
	text, err := v.get(ctx, issuer+"/.well-known/openid-configuration")
	if err != nil {
		return nil, err
	}
	var discovery struct {
		Issuer string `json:"issuer"`
		Keys   string `json:"jwks_uri"`
	}
	if json.Unmarshal(text, &discovery) != nil || strings.TrimSuffix(discovery.Issuer, "/") != issuer || !strings.HasPrefix(discovery.Keys, "https://") {
		return nil, errors.New("the discovery document must be JSON that names the same issuer and an https jwks_uri")
	}
	if text, err = v.get(ctx, discovery.Keys); err != nil {
		return nil, err
	}
	return parseKeySet(text)
}

func (v *Verifier) get(ctx context.Context, url string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	request.Close = true // the next load is minutes away
	response, err := v.client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("GET %s: status %d", url, response.StatusCode)
	}
	return textfile.ReadAll(response.Body, maxDocumentBytes)
}
