package engine

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/service/internal/awscall"
	"github.com/runnel-io/runnel/service/stacksvc/internal/document"
	"github.com/runnel-io/runnel/service/stacksvc/internal/provider"
	"github.com/runnel-io/runnel/service/stacksvc/internal/state"
)

// source reads from this cluster's buckets and parameters.
type source struct{ as awscall.Session }

// Object takes only the bucket and the key from a URL, whatever its host is.
func (s source) Object(ctx context.Context, location string) ([]byte, error) {
	bucket, key, version := splitLocation(location)
	if bucket == "" || key == "" {
		return nil, state.Invalid("The URL of a template must name an object in a bucket of this cluster, as in https://HOST/BUCKET/KEY or s3://BUCKET/KEY.")
	}
	call := awscall.Call{
		API: "s3", Operation: "GetObject", Params: url.Values{"Bucket": {bucket}, "Key": {key}},
		Header: http.Header{"Range": {fmt.Sprintf("bytes=0-%d", document.MaxBytes)}},
	}
	if version != "" && version != "null" {
		call.Params.Set("versionId", version)
	}
	var body []byte
	switch err := s.as.Do(ctx, call, &body); {
	case err != nil && provider.Temporary(err):
		return nil, err
	case err != nil:
		return nil, state.Invalid("S3 error: cannot read %.300s from this cluster's bucket %.100s: %v", key, bucket, err)
	case len(body) > document.MaxBytes:
		return nil, state.Invalid("The template %.300s exceeds 1 MiB.", key)
	}
	return body, nil
}

func splitLocation(location string) (bucket, key, version string) {
	u, err := url.Parse(location)
	if err != nil || !slices.Contains([]string{"s3", "http", "https"}, u.Scheme) {
		return "", "", ""
	}
	host, path := u.Hostname(), strings.TrimPrefix(u.Path, "/")
	switch end := max(strings.LastIndex(host, ".s3."), strings.LastIndex(host, ".s3-")); {
	case u.Scheme == "s3":
		bucket, key = host, path
	case end > 0 && strings.HasSuffix(host, ".amazonaws.com"):
		bucket, key = host[:end], path
	default:
		bucket, key, _ = strings.Cut(path, "/")
	}
	return bucket, key, u.Query().Get("versionId")
}

// SSM uses GetParameters, because that is the permission that CloudFormation needs on AWS.
func (s source) SSM(ctx context.Context, name string, secure bool) (string, error) {
	var found struct {
		Parameters []struct{ Type, Value string }
	}
	input := map[string]any{"Names": []string{name}, "WithDecryption": secure}
	switch err := s.as.Do(ctx, awscall.Call{API: "AmazonSSM", Operation: "GetParameters", Input: input}, &found); {
	case err != nil:
		return "", err
	case len(found.Parameters) == 0:
		return "", fmt.Errorf("the SSM parameter %.300s does not exist", name)
	case found.Parameters[0].Type == "SecureString" && !secure:
		return "", fmt.Errorf("the SSM parameter %.300s is a SecureString; use {{resolve:ssm-secure:NAME}}", name)
	}
	return found.Parameters[0].Value, nil
}
