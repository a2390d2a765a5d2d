// Package s3api is the S3 protocol: routes, headers, XML and errors.
//
// S3 selects behavior by query parameters and x-amz- headers, so ignoring one can turn a request into
// another: PUT /bucket/key?acl would overwrite the object. Each operation therefore lists those that it
// understands, and any other is rejected with NotImplemented.
package s3api

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/service/bucketsvc/internal/registry"
)

// API serves S3's operations.
type API struct {
	Buckets           *registry.Registry
	BytesIn, BytesOut prometheus.Counter

	decoding          sync.Mutex // held while a large XML document is decoded
	transfers, others admission
}

type operation struct {
	name, route string
	action      string // in policies, without "s3:", if it is not name
	parameters  string // that it understands besides those of route, separated by spaces
	headers     string // likewise, without "x-amz-"; a final * matches any rest
	traits      traits
	serve       func(*call) error
}

type traits uint8

const (
	noBucket  traits = 1 << iota // needs no existing bucket
	streams                      // reads its body as it arrives
	copies                       // has x-amz-copy-source
	unaudited                    // is too frequent for the audit log
	noContent                    // responds with 204
	perKey                       // authorizes each key itself
	control                      // belongs to S3 Control
)

func (op *operation) is(t traits) bool { return op.traits&t != 0 }

// call is one request.
type call struct {
	*API
	*awsapi.Request
	ctx    context.Context
	w      http.ResponseWriter
	query  url.Values
	header http.Header // includes those that a presigned URL has in its query
	bucket *registry.Bucket
	key    string
	// newVersion is set by the work of replyAfter. It is sent unless the response has begun by then.
	newVersion string
}

// Services returns the API. An unsigned request for "/" is not taken for ListBuckets, because health
// checks and browsers send it.
func (a *API) Services() []awsapi.Service {
	root := awsapi.Service{Protocol: awsapi.RESTXML, SigningName: "s3"}
	rest := root
	rest.Unsigned = true
	for _, op := range operations() {
		if op.route == "GET /" {
			root.Operations = append(root.Operations, a.bind(op))
		} else {
			rest.Operations = append(rest.Operations, a.bind(op))
		}
	}
	return []awsapi.Service{root, rest}
}

func (a *API) bind(op operation) awsapi.Operation {
	known := op.options()
	bound := awsapi.Operation{
		Name: op.name, Route: op.route, Action: "s3:" + cmp.Or(op.action, op.name), Resource: resource,
		StreamBody: op.is(streams), Unaudited: op.is(unaudited), PerItem: op.is(perKey),
		Serve: func(ctx context.Context, w http.ResponseWriter, r *awsapi.Request) error {
			c := &call{API: a, Request: r, ctx: ctx, w: w, key: r.HTTP.PathValue("Key")}
			err := translate(c.run(&op, known))
			if err != nil && op.is(control) {
				return c.failControl(err)
			}
			return err
		},
	}
	if bound.Action == "s3:PutObject" || strings.HasPrefix(bound.Action, "s3:ListBucket") || slices.Contains(known.headers, "acl") {
		bound.Resource = func(r *awsapi.Request) (string, error) {
			if a.Buckets.Env.Strict {
				if err := a.addConditions(r, known); err != nil {
					return "", translate(err)
				}
			}
			return resource(r)
		}
	}
	if op.is(copies) {
		bound.RouteHeader = "X-Amz-Copy-Source"
	}
	if op.is(control) {
		bound.RouteHeader = "X-Amz-Account-Id"
	}
	if op.is(noContent) {
		bound.Status = http.StatusNoContent
	}
	return bound
}

func bucketName(r *http.Request) string {
	return cmp.Or(r.PathValue("Bucket"), strings.TrimPrefix(r.PathValue("Arn"), awsarn.S3))
}

// resource is the access rule of every operation. A bucket's ARN names no account, so policies are
// evaluated as if the caller's account owned the bucket, and Registry.Open checks that it does.
func resource(r *awsapi.Request) (string, error) {
	r.Caller = r.Caller.AsOwner()
	return arn(cmp.Or(bucketName(r.HTTP), "*"), r.HTTP.PathValue("Key")), nil
}

// BoundKey cuts off a key or prefix that is too long to be valid.
func BoundKey(key string) string { return key[:min(len(key), 1025)] }

// arn cuts off names that are too long to be valid, which bounds policy matching and audit lines.
func arn(bucket, key string) string {
	text := awsarn.S3 + bucket[:min(len(bucket), 256)]
	if key != "" {
		text += "/" + BoundKey(key)
	}
	return text
}

func (c *call) run(op *operation, known options) (err error) {
	if h := c.w.Header(); h["Access-Control-Expose-Headers"] != nil {
		h.Set("Access-Control-Expose-Headers", "*") // a page needs the ETag and the metadata
	}
	if err := c.Buckets.Served(c.ctx); err != nil {
		return err
	}
	if c.query, c.header, err = known.read(c.HTTP); err != nil {
		return err
	}
	leave, err := c.admit(op)
	if err != nil {
		return err
	}
	defer leave()
	if !op.is(noBucket) {
		if c.bucket, err = c.open(bucketName(c.HTTP), "X-Amz-Expected-Bucket-Owner"); err != nil {
			return err
		}
		defer c.bucket.Close()
	}
	return op.serve(c)
}

// open opens a bucket. ownerHeader is the header that may name its expected owner.
func (c *call) open(name, ownerHeader string) (*registry.Bucket, error) {
	b, err := c.Buckets.Open(c.ctx, c.Caller.Account, name)
	if owner := c.header.Get(ownerHeader); err == nil && owner != "" && owner != b.Account {
		b.Close()
		return nil, registry.ErrForeign
	}
	return b, err
}

// options are the query parameters and x-amz- headers that an operation understands.
type options struct{ parameters, headers []string }

func (op *operation) options() options {
	const (
		parameters = "x-id AWSAccessKeyId Signature Expires "
		headers    = "algorithm credential date expires signedheaders signature security-token content-sha256 decoded-content-length " +
			"trailer te user-agent api-version account-id expected-bucket-owner request-payer sdk-* checksum-* "
	)
	_, selector, _ := strings.Cut(op.route, "?")
	selector, _, _ = strings.Cut(selector, "=")
	return options{strings.Fields(parameters + selector + " " + op.parameters), strings.Fields(headers + op.headers)}
}

// servedValues limits headers to the values that Runnel accepts. No canned ACL among them gives a user access.
var servedValues = map[string][]string{
	"acl":                        {"private", "bucket-owner-full-control", "bucket-owner-read", "log-delivery-write"},
	"storage-class":              storageClasses,
	"server-side-encryption":     encryptions,
	transitionMinimum:            {defaultTransitionMinimum, "varies_by_storage_class"},
	"object-ownership":           ownerships,
	"bucket-object-lock-enabled": {"false", "False"},
	"bucket-namespace":           {"global"},
}

// read returns the query and the headers of r, or an error if it has any that are not understood.
func (o options) read(r *http.Request) (url.Values, http.Header, error) {
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return nil, nil, invalid("The query string is malformed.")
	}
	header := r.Header.Clone()
	for name, values := range query {
		canonical := http.CanonicalHeaderKey(name)
		isHeader := strings.HasPrefix(canonical, "X-Amz-") || slices.Contains(contentHeaders, strings.ToLower(name)) && name != "Expires" || canonical == "Content-Md5"
		switch {
		case canonical == "Content-Type" && query.Has("X-Amz-Algorithm"):
			header[canonical] = values // Signature Version 4 covers the parameter, whereas the header may be unsigned
		case canonical == "X-Amz-Checksum-Crc32" && values[0] == "AAAAAA==":
			// The JavaScript SDK presigns every upload with the checksum of an empty body.
		case isHeader && header[canonical] == nil:
			header[canonical] = values
		case !isHeader && !slices.Contains(o.parameters, name):
			return nil, nil, notImplemented("the query parameter %.100q in this %s request", name, r.Method)
		}
	}
	for name, values := range header {
		if err := o.checkHeader(strings.ToLower(name), strings.Join(values, ",")); err != nil {
			return nil, nil, err
		}
	}
	return query, header, nil
}

func (o options) checkHeader(name, value string) error {
	short, ok := strings.CutPrefix(name, "x-amz-")
	if !ok {
		return nil
	}
	if !slices.ContainsFunc(o.headers, func(known string) bool {
		prefix, open := strings.CutSuffix(known, "*")
		return short == known || open && strings.HasPrefix(short, prefix)
	}) {
		return notImplemented("the header %.100q in this request", name)
	}
	if served := servedValues[short]; served != nil && !slices.Contains(served, value) {
		return notImplemented("the value %.100q of the header %s; use %s", value, name, served[0])
	}
	return nil
}
