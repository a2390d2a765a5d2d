// Package oidc verifies the ID tokens of OpenID Connect issuers, such as Kubernetes and CI systems.
package oidc

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

const (
	maxSubjectBytes = 255
	clockSkew       = time.Minute
)

// Errors of Verify that callers tell apart.
var (
	ErrExpired = jwt.ErrTokenExpired
	ErrNoKeys  = errors.New("the issuer's keys cannot be loaded; the node's log has the reason")
)

// algorithms has no HMAC, with which anyone could use a public key as the secret.
var algorithms = []string{"RS256", "RS384", "RS512", "ES256", "ES384", "ES512"}

// Identity is who a token stands for.
type Identity struct{ Issuer, Subject, Audience string }

// Claimed returns the issuer and subject of a token, and verifies nothing.
func Claimed(token string) (Identity, error) {
	var claims jwt.RegisteredClaims
	if _, _, err := jwt.NewParser().ParseUnverified(token, &claims); err != nil {
		return Identity{}, err
	}
	return identityOf(&claims)
}

func identityOf(claims *jwt.RegisteredClaims) (Identity, error) {
	if claims.Subject == "" || len(claims.Subject) > maxSubjectBytes {
		return Identity{}, fmt.Errorf("the sub claim must have 1 to %d bytes", maxSubjectBytes)
	}
	return Identity{Issuer: claims.Issuer, Subject: claims.Subject}, nil
}

// Verify checks that issuer has signed token for one of the audiences, and that it is valid now. issuer
// must be registered by an operator, because Verify may fetch keys from it.
func (v *Verifier) Verify(ctx context.Context, token, issuer string, audiences []string) (Identity, error) {
	var claims jwt.RegisteredClaims
	findKeys := func(t *jwt.Token) (any, error) {
		id, _ := t.Header["kid"].(string)
		return v.keys(ctx, strings.TrimSuffix(issuer, "/"), id)
	}
	_, err := jwt.ParseWithClaims(token, &claims, findKeys,
		jwt.WithValidMethods(algorithms), jwt.WithIssuer(issuer), jwt.WithExpirationRequired(), jwt.WithLeeway(clockSkew), jwt.WithTimeFunc(v.now))
	if err != nil {
		return Identity{}, err
	}
	i := slices.IndexFunc(claims.Audience, func(audience string) bool { return slices.Contains(audiences, audience) })
	if i < 0 {
		return Identity{}, fmt.Errorf("the audience %q is not a client ID of the provider", claims.Audience)
	}
	id, err := identityOf(&claims)
	id.Audience = claims.Audience[i]
	return id, err
}
