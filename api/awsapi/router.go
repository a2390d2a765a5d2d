package awsapi

import (
	"cmp"
	"net/http"
	"path"
	"strings"

	"github.com/runnel-io/runnel/auth/sigv4"
	"github.com/runnel-io/runnel/internal/lib/sorting"
)

// api is a Service with its defaults filled in.
type api struct {
	Service

	actions map[string]*operation // by name, for Query
	unknown *operation            // stands in the audit log for an operation that is not known yet
}

type operation struct {
	Operation

	api    *api
	action string // in policies
	metric string // its name in metrics
	route  route
}

// router finds the operation of a request:
//
//  1. by X-Amz-Target, if that names one. Targets are unique, and outside strict mode clients may
//     sign them with any scope.
//  2. by path, among the routes of protocol HTTP.
//  3. among the services that have the signing name in the signature's scope, or else among those
//     that take unsigned requests: by Action for Query, and by route for REST.
type router struct {
	targets map[string]*operation // by targetOf
	prefix  map[string]*api       // by the part of X-Amz-Target before the dot
	http    []*operation
	scopes  map[string]*scope // by signing name; "" is for requests without one
}

// scope is the services that share a signing name.
type scope struct {
	query  []*api
	routes []*operation // the most specific first
	first  *api         // whose errors a request for an unknown operation gets
}

func newAPI(s Service) *api {
	a := &api{Service: s, actions: map[string]*operation{}}
	a.SigningName = cmp.Or(s.SigningName, serviceName(s.Target))
	a.ActionPrefix = cmp.Or(s.ActionPrefix, a.SigningName)
	a.unknown = &operation{api: a, action: a.ActionPrefix + ":*"}
	return a
}

const rpcV2CBOR, rpcPath = "rpc-v2-cbor", "/service/"

// target returns the part of targetOf before the dot.
func (a *api) target() string {
	if a.Protocol == RPCv2CBOR {
		return rpcPath + a.Target
	}
	return a.Target
}

// targetOf returns X-Amz-Target or, for a request in RPC v2 CBOR, /service/TARGET.NAME.
func targetOf(r *http.Request) string {
	target := r.Header.Get("X-Amz-Target")
	if target == "" && r.Header.Get("Smithy-Protocol") == rpcV2CBOR {
		return strings.Replace(r.URL.Path, "/operation/", ".", 1)
	}
	return target
}

// newRouter returns a router for services. It leaves out routes that Check would reject as malformed.
func newRouter(services []Service) *router {
	t := &router{targets: map[string]*operation{}, prefix: map[string]*api{}, scopes: map[string]*scope{}}
	for _, s := range services {
		t.add(s)
	}
	bySpecificity := func(a, b *operation) int { return a.route.Compare(&b.route) }
	sorting.Stable(t.http, bySpecificity)
	for _, sc := range t.scopes {
		sorting.Stable(sc.routes, bySpecificity)
	}
	return t
}

func (t *router) add(s Service) {
	a := newAPI(s)
	var routes []*operation
	for _, o := range s.Operations {
		op := &operation{Operation: o, api: a, action: cmp.Or(o.Action, a.ActionPrefix+":"+o.Name), metric: o.Name}
		if s.SigningName != "" {
			op.metric = s.SigningName + ":" + o.Name
		}
		var err error
		switch {
		case s.Protocol.hasTarget():
			t.targets[a.target()+"."+o.Name] = op
		case s.Protocol == Query:
			a.actions[o.Name] = op
		default:
			if op.route, err = parseRoute(o.Route, o.RouteHeader); err == nil {
				routes = append(routes, op)
			}
		}
	}
	if s.Protocol == HTTP {
		t.http = append(t.http, routes...)
		return
	}
	if s.Protocol.hasTarget() {
		t.prefix[a.target()] = a
	}
	names := []string{a.SigningName}
	if s.Unsigned {
		names = append(names, "")
	}
	for _, name := range names {
		sc := cmp.Or(t.scopes[name], &scope{first: a})
		t.scopes[name], sc.routes = sc, append(sc.routes, routes...)
		if s.Protocol == Query {
			sc.query = append(sc.query, a)
		}
	}
}

// routed is where a request without a known X-Amz-Target belongs. The zero value is nowhere.
type routed struct {
	api    *api
	op     *operation // a REST operation of api, or nil
	values []string   // of the segments of op's route
	query  []*api     // if set, the form says which of these services it is for
}

func (t *router) find(r *http.Request) routed {
	target := targetOf(r)
	prefix, _, _ := strings.Cut(target, ".")
	if a := t.prefix[prefix]; a != nil {
		return routed{api: a}
	}
	signature, _ := sigv4.Read(r) // an unsigned request has no scope
	name := signature.Service()
	if name == "" && target == "" && hasHeaderV2(r) {
		name = "s3"
	}
	if name == "" || name != "s3" && r.URL.Path != "/" {
		if found := matchRoute(t.http, r); found.op != nil {
			return found
		}
	}
	sc := t.scopes[name]
	if sc == nil || name == "" && target != "" {
		return routed{}
	}
	if len(sc.query) > 0 && r.URL.Path == "/" {
		if isForm(r, &signature) {
			return routed{api: sc.query[0], query: sc.query}
		}
		if name != "" && r.Method == http.MethodPost { // or an unsigned type could turn a form into a REST call
			return routed{api: sc.first}
		}
	}
	found := matchRoute(sc.routes, r)
	if s3 := t.scopes["s3"]; s3 != nil && found.op == nil && name == "" && isFormUpload(r) {
		return routed{api: s3.first}
	}
	if found.op != nil || name == "" {
		return found
	}
	return routed{api: sc.first}
}

func matchRoute(ops []*operation, r *http.Request) routed {
	if len(ops) == 0 {
		return routed{}
	}
	// Except for S3, a signature covers the normalized path. It must not also stand for a request
	// whose labels differ.
	escaped, query := r.URL.EscapedPath(), r.URL.Query()
	clean := path.Clean(escaped)
	normal := escaped == clean || escaped == clean+"/" && clean != "/"
	s3Path := sigv4.S3Path(r) // with the bucket, also if the host names it
	for _, op := range ops {
		at := escaped
		if op.api.SigningName == "s3" {
			at = s3Path
		} else if !normal {
			continue
		}
		if values, ok := op.route.Match(r.Method, at, query, r.Header); ok {
			return routed{api: op.api, op: op, values: values}
		}
	}
	return routed{}
}
