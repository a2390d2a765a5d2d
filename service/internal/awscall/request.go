package awscall

import (
	"bytes"
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"net/url"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi"
)

// request returns the HTTP request that an SDK would send for call.
func (op operation) request(ctx context.Context, call Call, region string) (r *http.Request, err error) {
	body, raw := call.Input.([]byte)
	if !raw && call.Input != nil {
		if body, err = json.Marshal(call.Input); err != nil {
			return nil, err
		}
	}
	params, header := url.Values{}, http.Header{}
	maps.Copy(params, call.Params)
	maps.Copy(header, call.Header)
	method, target := http.MethodPost, "/"
	switch op.api.Protocol {
	case awsapi.JSON11, awsapi.JSON10:
		header.Set("X-Amz-Target", op.api.Target+"."+op.Name)
		header.Set("Content-Type", "application/x-amz-json-1.1")
		if op.api.Protocol == awsapi.JSON10 {
			header.Set("Content-Type", "application/x-amz-json-1.0")
		}
		if len(body) == 0 {
			body = []byte("{}")
		}
	case awsapi.Query:
		params.Set("Action", op.Name)
		params.Set("Version", op.api.Version)
		header.Set("Content-Type", "application/x-www-form-urlencoded")
		body = []byte(params.Encode())
	case awsapi.RESTXML:
		header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD") // or strict mode would buffer the body, and limit its size
		fallthrough
	default:
		if op.RouteHeader != "" && header.Get(op.RouteHeader) == "" {
			return nil, awsapi.Validation(op.Name + " requires the header " + op.RouteHeader + ".")
		}
		if method, target, err = fillRoute(op.Route, params); err != nil {
			return nil, err
		}
	}
	// The router finds Query and REST services by the scope of the signature. Nothing verifies this
	// one, because the context names the caller.
	header.Set("X-Amz-Date", "20000101T000000Z")
	header.Set("Authorization", "AWS4-HMAC-SHA256 Credential=-/20000101/"+region+"/"+op.api.SigningName+"/aws4_request, SignedHeaders=host, Signature=-")
	if r, err = http.NewRequestWithContext(ctx, method, "http://localhost"+target, bytes.NewReader(body)); err == nil {
		r.Header, r.RequestURI = header, target
	}
	return r, err
}

// fillRoute returns the method and target for a route such as "GET /{Bucket}/{Key+}?tagging". It moves
// the labels from params into the path.
func fillRoute(route string, params url.Values) (method, target string, err error) {
	method, pattern, _ := strings.Cut(route, " ")
	path, fixed, _ := strings.Cut(pattern, "?")
	segments := strings.Split(path, "/")
	for i, segment := range segments {
		if !strings.HasPrefix(segment, "{") {
			continue
		}
		name := strings.Trim(segment, "{+}")
		if segments[i] = url.PathEscape(params.Get(name)); segments[i] == "" { // the shorter path may be another operation's
			return "", "", awsapi.Validation("The parameter " + name + " must not be empty.")
		}
		if strings.HasSuffix(segment, "+}") {
			segments[i] = strings.ReplaceAll(segments[i], "%2F", "/")
		}
		delete(params, name)
	}
	required, err := url.ParseQuery(fixed)
	for name := range required {
		if value := required.Get(name); value != "" || !params.Has(name) {
			params.Set(name, value)
		}
	}
	return method, strings.Join(segments, "/") + "?" + params.Encode(), err
}
