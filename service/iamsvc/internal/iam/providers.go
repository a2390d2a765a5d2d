package iam

import (
	"cmp"
	"context"
	"net/url"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/service/iamsvc/internal/store"
	"github.com/runnel-io/runnel/stream"
)

const (
	maxClientIDs   = 100
	maxThumbprints = 5
	providerMember = "OpenIDConnectProviderArn"
)

type providerCall = call[store.Provider]

func (a *api) providerOperations() []awsapi.Operation {
	setTags, removeTags, getTags := tagActions(func(p *store.Provider) *store.Entity { return &p.Entity })
	return []awsapi.Operation{
		{Name: "CreateOpenIDConnectProvider", Input: createOpenIDConnectProviderInput, Resource: newProviderARN, Handle: shapes.On(newProviderARN, a.createProvider)},
		{Name: "ListOpenIDConnectProviders", Input: listOpenIDConnectProvidersInput, Resource: awsapi.WholeAccount, Handle: a.listProviders},
		a.onProvider("GetOpenIDConnectProvider", getOpenIDConnectProviderInput, read, getProvider),
		a.onProvider("DeleteOpenIDConnectProvider", deleteOpenIDConnectProviderInput, a.operatorWrite, deleteProvider),
		a.onProvider("AddClientIDToOpenIDConnectProvider", addClientIDToOpenIDConnectProviderInput, a.operatorWrite, addClientID),
		a.onProvider("RemoveClientIDFromOpenIDConnectProvider", removeClientIDFromOpenIDConnectProviderInput, a.operatorWrite, removeClientID),
		a.onProvider("UpdateOpenIDConnectProviderThumbprint", updateOpenIDConnectProviderThumbprintInput, a.operatorWrite, updateThumbprints),
		a.onProvider("TagOpenIDConnectProvider", tagOpenIDConnectProviderInput, a.operatorWrite, setTags),
		a.onProvider("UntagOpenIDConnectProvider", untagOpenIDConnectProviderInput, a.operatorWrite, removeTags),
		a.onProvider("ListOpenIDConnectProviderTags", listOpenIDConnectProviderTagsInput, read, getTags),
	}
}

func (a *api) onProvider(name string, input *shape.Shape, as mode[store.Provider], do action[store.Provider]) awsapi.Operation {
	issuer := func(r *awsapi.Request) string { return providerName(r.Text(providerMember)) }
	admit := func(r *awsapi.Request, p *store.Provider) error {
		if arn := r.Text(providerMember); p == nil || p.ARN != arn {
			return notFound("OpenID Connect provider %s does not exist.", arn)
		}
		return nil
	}
	return awsapi.Operation{
		Name: name, Input: input, Resource: member(providerMember), Handle: as(target[store.Provider]{a.store.Providers, issuer, admit}, do),
	}
}

func providerName(arn string) string {
	_, name, _ := awsarn.Parse(arn, "iam", "oidc-provider/")
	return name
}

// requireOperator guards every change of a provider, because a provider admits callers who have no
// access key, and nodes fetch keys from its URL.
func (a *api) requireOperator(r *awsapi.Request, p *store.Provider) error {
	p.Unverified = p.Unverified || !a.env.Strict
	return r.Authorize("runnel:ManageIdentityProviders", awsarn.New("runnel", a.env.Home, "cluster"))
}

func (a *api) operatorWrite(t target[store.Provider], do action[store.Provider]) handler {
	return write(t, func(ctx context.Context, c *providerCall) (shape.Reply, error) {
		if err := a.requireOperator(c.Request, c.entity); err != nil {
			return nil, err
		}
		return do(ctx, c)
	})
}

func newProviderARN(r *awsapi.Request) (string, error) {
	name, secure := strings.CutPrefix(r.Text("Url"), "https://")
	if u, err := url.Parse(r.Text("Url")); !secure || err != nil || u.Hostname() == "" || u.User != nil || strings.ContainsAny(name, "?# ") {
		return "", awsapi.Validation("Url must have the form https://HOST[:PORT][/PATH], as in the iss claim of the provider's tokens.")
	}
	return accountARN(r, "oidc-provider/"+name), nil
}

func checkProvider(p *store.Provider) error {
	if len(p.ClientIDs) > maxClientIDs || len(p.Thumbprints) > maxThumbprints {
		return stream.Errorf(stream.CodeLimitExceeded, "A provider can have up to %d client IDs and %d thumbprints.", maxClientIDs, maxThumbprints)
	}
	return nil
}

func (a *api) createProvider(ctx context.Context, r *awsapi.Request, arn string) (shape.Reply, error) {
	e, err := a.newEntity(r, "OIDC", arn, "iam:TagOpenIDConnectProvider")
	e.Name = providerName(arn)
	p := &store.Provider{Entity: e, ClientIDs: shapes.Texts(r.Get("ClientIDList")), Thumbprints: shapes.Texts(r.Get("ThumbprintList"))}
	if err = cmp.Or(a.requireOperator(r, p), err, checkProvider(p)); err != nil {
		return nil, err
	}
	return func(o shape.Out) {
		o.Text(providerMember, arn)
		shapes.WriteTags(o, p.Tags)
	}, a.store.Providers.Create(ctx, e.Account, e.Name, p)
}

func (a *api) listProviders(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
	all, err := a.store.Providers.List(ctx, r.Caller.Account)
	return func(o shape.Out) {
		shapes.WriteList(o, "OpenIDConnectProviderList", all, func(o shape.Out, p *store.Provider) { o.Text("Arn", p.ARN) })
	}, err
}

func getProvider(_ context.Context, c *providerCall) (shape.Reply, error) {
	p := c.entity
	return func(o shape.Out) {
		o.Text("Url", p.Name)
		o.Texts("ClientIDList", p.ClientIDs...)
		o.Texts("ThumbprintList", p.Thumbprints...)
		o.Time("CreateDate", p.CreatedMs)
		shapes.WriteTags(o, p.Tags)
	}, nil
}

func deleteProvider(_ context.Context, c *providerCall) (shape.Reply, error) {
	c.entity = nil
	return nil, nil
}

func addClientID(_ context.Context, c *providerCall) (shape.Reply, error) {
	if id := c.Text("ClientID"); !slices.Contains(c.entity.ClientIDs, id) {
		c.entity.ClientIDs = append(c.entity.ClientIDs, id)
	}
	return nil, checkProvider(c.entity)
}

func removeClientID(_ context.Context, c *providerCall) (shape.Reply, error) {
	c.entity.ClientIDs = slices.DeleteFunc(c.entity.ClientIDs, func(id string) bool { return id == c.Text("ClientID") })
	return nil, nil
}

func updateThumbprints(_ context.Context, c *providerCall) (shape.Reply, error) {
	c.entity.Thumbprints = shapes.Texts(c.Get("ThumbprintList"))
	return nil, checkProvider(c.entity)
}
