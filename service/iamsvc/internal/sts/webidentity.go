package sts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/auth/policy"
	"github.com/runnel-io/runnel/service/iamsvc/internal/oidc"
	"github.com/runnel-io/runnel/service/iamsvc/internal/store"
	"github.com/runnel-io/runnel/stream"
)

const webIdentityAction = "sts:AssumeRoleWithWebIdentity"

// assumeWithWebIdentity serves callers who have not signed their request. In strict mode it reads only
// memory and the issuer's keys until their token is verified.
func (s *Issuer) assumeWithWebIdentity(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
	if !s.limiter.allow(r.Caller.Source, time.Now()) {
		return nil, &awsapi.Error{Code: awsapi.CodeThrottling, Message: "Rate exceeded"}
	}
	if err := rejectOthers(r); err != nil {
		return nil, err
	}
	id, provider, err := s.identify(ctx, r.Text("WebIdentityToken"))
	if err != nil {
		return nil, err
	}
	role, trust, err := s.findRole(ctx, r.Text("RoleArn"))
	if err != nil {
		return nil, err
	}
	name := cmp.Or(r.Text("RoleSessionName"), "web-identity")
	request := policy.Request{
		Action: webIdentityAction, Resource: r.Text("RoleArn"), Provider: provider.ARN,
		Region: r.Caller.Region, Source: r.Caller.Source, Secure: r.Caller.Secure, Now: s.env.Now(),
	}
	request.Context = request.Context.With(provider.Name+":sub", id.Subject).With(provider.Name+":aud", id.Audience).With("sts:RoleSessionName", name)
	if s.env.Strict && policy.DecideTrust(nil, trust, &request) != policy.Allowed {
		return nil, stream.Errorf(stream.CodeAccessDenied, "Not authorized to perform %s: no trust policy of %s allows the subject %q of %s.",
			webIdentityAction, request.Resource, id.Subject, provider.ARN)
	}
	session, err := s.newSession(r, role, name, auth.Origin{Provider: provider.ID, Subject: id.Subject})
	if err != nil {
		return nil, err
	}
	r.Caller = session // for the audit log
	credentials := s.sessionReply(session)
	return func(o shape.Out) {
		credentials(o)
		o.Text("SubjectFromWebIdentityToken", id.Subject)
		o.Text("Provider", id.Issuer)
		shapes.WriteText(o, "Audience", id.Audience)
	}, nil
}

// identify returns the identity in a token, and its provider. Outside strict mode it believes the token.
func (s *Issuer) identify(ctx context.Context, token string) (oidc.Identity, *store.Provider, error) {
	token = strings.TrimSpace(token) // SDKs send a token file with its final newline
	id, err := oidc.Claimed(token)
	if err != nil || !s.env.Strict {
		return id, &store.Provider{}, tokenError(err)
	}
	provider, err := s.store.Cache.Issuer(id.Issuer)
	if provider == nil {
		return id, nil, cmp.Or(err, tokenError(fmt.Errorf("no operator has registered the issuer %.255q in strict mode", id.Issuer)))
	}
	id, err = s.verifier.Verify(ctx, token, id.Issuer, provider.ClientIDs)
	return id, provider, tokenError(err)
}

func tokenError(err error) error {
	e := &awsapi.Error{Code: "InvalidIdentityToken"}
	switch {
	case err == nil:
		return nil
	case errors.Is(err, oidc.ErrExpired):
		e.Code, e.Status = auth.CodeExpired, http.StatusBadRequest
	case errors.Is(err, oidc.ErrNoKeys):
		e.Code = "IDPCommunicationError"
	}
	e.Message = fmt.Sprintf("Cannot accept the web identity token: %.500s.", err)
	return e
}
