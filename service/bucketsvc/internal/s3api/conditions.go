package s3api

import (
	"cmp"
	"net/http"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/service/bucketsvc/store"
	"github.com/runnel-io/runnel/stream"
)

const aclHeader = "x-amz-acl"

// conditionHeaders are the headers that a policy can test, as the condition keys s3:HEADER.
var conditionHeaders = []string{aclHeader, classHeader, encryptionHeader, kmsKeyHeader}

// addConditions gives the caller of a write or a listing its condition keys. A part has the keys of the request that
// began its upload, because clients send the headers only then.
func (a *API) addConditions(r *awsapi.Request, known options) error {
	query, header, err := known.read(r.HTTP)
	if err != nil {
		return nil //nolint:nilerr // the handler rejects the request
	}
	for _, name := range []string{"prefix", "delimiter"} {
		if value := query.Get(name); value != "" {
			r.Caller = *r.Caller.WithCondition("s3:"+name, BoundKey(value))
		}
	}
	upload, err := a.uploadHeaders(r.HTTP, query.Get("uploadId"))
	for _, name := range conditionHeaders {
		if value := cmp.Or(strings.Join(header.Values(name), ","), upload[name]); value != "" {
			r.Caller = *r.Caller.WithCondition("s3:"+name, value)
		}
	}
	return err
}

// uploadHeaders returns nil if there is no such upload, which the handler reports to authorized callers. It
// returns an error only if the storage is unavailable, so that a policy is not judged without the headers.
func (a *API) uploadHeaders(r *http.Request, id string) (map[string]string, error) {
	if id == "" {
		return nil, nil
	}
	var u store.Upload
	b, err := a.Buckets.OpenUnchecked(bucketName(r))
	if err == nil {
		defer b.Close()
		u, err = b.Upload(r.Context(), r.PathValue("Key"), id)
	}
	if stream.CodeOf(err) == stream.CodeUnavailable {
		return nil, err
	}
	return u.Headers, nil
}
