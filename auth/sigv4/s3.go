package sigv4

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha1"
	"encoding/base64"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// emulatorHost matches [BUCKET.][s3.[REGION.]]NAME for the names that LocalStack and Floci point at 127.0.0.1.
var emulatorHost = regexp.MustCompile(`^(|.+?\.)(?:s3\.(?:[a-z]{2}(?:-[a-z]+)+-\d+\.)?)?localhost\.(?:localstack\.cloud|floci\.io)$`)

// S3Path returns the escaped path of an S3 request in path style, /BUCKET/KEY. A host of the form
// BUCKET.localhost, BUCKET.s3.localhost or BUCKET.runnel.localhost names the bucket, and so does
// one under an emulator's loopback name. Other hosts never do, because a node does not know its own DNS names.
func S3Path(r *http.Request) string {
	path := cmp.Or(r.URL.EscapedPath(), "/")
	host, _, _ := strings.Cut(strings.ToLower(r.Host), ":")
	if r.Header.Get("X-Amz-Account-Id") != "" { // S3 Control puts the account in the host
		return path
	}
	if strings.Contains(host, "localhost.") { // spares other requests the regular expression
		host = emulatorHost.ReplaceAllString(host, "${1}s3.localhost")
	}
	for _, endpoint := range []string{"s3.localhost", "runnel.localhost", "localhost"} {
		if host == endpoint {
			break
		}
		if bucket, ok := strings.CutSuffix(host, "."+endpoint); ok {
			return "/" + url.PathEscape(bucket) + path
		}
	}
	return path
}

// hoistable has the prefixes of the headers that the S3 API also reads from the query, and with the same effect.
// Headers that select an operation or say how to read the body are not among them.
var hoistable = strings.Fields(`cache-control content-md5 x-amz-acl x-amz-checksum-sha x-amz-expected-bucket-owner x-amz-meta-
	x-amz-request-payer x-amz-sdk-checksum-algorithm x-amz-server-side-encryption x-amz-storage-class x-amz-tagging`)

// hoisted returns the value that a presigned S3 URL has in its query for a signed header. Version 2 of the
// JavaScript SDK copies headers there and signs both, so the holder of the URL need not send them.
func (s *Signature) hoisted(header string) (values []string) {
	if s.Service() != serviceS3 || !slices.ContainsFunc(hoistable, func(prefix string) bool { return strings.HasPrefix(header, prefix) }) {
		return nil
	}
	// The query may spell a name in several ways, and the API would then use any of them.
	if spellings := s.spellings[header]; len(spellings) == 1 {
		return s.query[spellings[0]]
	}
	return nil
}

// algorithmV2 marks a presigned S3 URL with Signature Version 2. boto3 and version 1 of the AWS CLI
// generate these by default in the older regions.
const algorithmV2 = "HMAC-SHA1"

var errURLExpired = &Error{"AccessDeniedException", "Request has expired"}

// subresources are the query parameters that a version 2 signature covers, in order.
var subresources = strings.Fields(`accelerate acl analytics cors delete inventory lifecycle location logging metrics
	notification object-lock partNumber policy replication requestPayment response-cache-control
	response-content-disposition response-content-encoding response-content-language response-content-type
	response-expires restore select select-type tagging torrent uploadId uploads versionId versioning versions website`)

func readV2(r *http.Request) (Signature, bool) {
	if !strings.Contains(r.URL.RawQuery, "AWSAccessKeyId=") || r.Header.Get("X-Amz-Target") != "" {
		return Signature{}, false
	}
	query := r.URL.Query()
	s := Signature{
		AccessKeyID: query.Get("AWSAccessKeyId"), Token: query.Get("x-amz-security-token"),
		algorithm: algorithmV2, signature: query.Get("Signature"), expires: query.Get("Expires"), query: query,
	}
	return s, s.AccessKeyID != "" && s.signature != "" && s.expires != ""
}

// Version2 reports whether s is a presigned S3 URL with Signature Version 2, which names no region.
func (s *Signature) Version2() bool { return s.algorithm == algorithmV2 && s.credential == "" }

func (s *Signature) verifyV2(r *http.Request, payloadHash string, t Terms) error {
	expires, err := strconv.ParseInt(s.expires, 10, 64)
	switch {
	case t.Service != serviceS3 || strings.HasPrefix(payloadHash, signedChunks) || s.query.Has("encryption"):
		return invalid("This request requires Signature Version 4.") // version 2 would not cover what it asks for
	case err != nil:
		return incomplete("Expires must be a number of seconds since 1970.")
	case t.Now.Unix() > expires:
		return errURLExpired
	}
	paths := []string{S3Path(r)}
	if strings.Count(paths[0], "/") == 1 { // signers differ in whether a bucket's path ends with a slash
		paths = append(paths, paths[0]+"/")
	}
	for _, path := range paths {
		h := hmac.New(sha1.New, []byte(t.Secret))
		h.Write([]byte(s.canonicalV2(r, path)))
		if hmac.Equal(base64.StdEncoding.AppendEncode(nil, h.Sum(nil)), []byte(s.signature)) {
			return nil
		}
	}
	return invalid(messageWrong)
}

// canonicalV2 returns the string to sign. A signer may move headers into the query, so a parameter
// counts as a header unless the request also has that header.
func (s *Signature) canonicalV2(r *http.Request, path string) string {
	headers := map[string][]string{}
	for name, values := range s.query {
		name = strings.ToLower(name)
		headers[name] = append(headers[name], values...)
	}
	for name, values := range r.Header {
		headers[strings.ToLower(name)] = values
	}
	// A line break in a parameter must not pass for the end of a header.
	oneLine := strings.NewReplacer("\n", "%0A").Replace
	value := func(name string) string { return oneLine(strings.Join(headers[name], ",")) }
	lines := []string{r.Method, value("content-md5"), value("content-type"), s.expires}
	for _, name := range slices.Sorted(maps.Keys(headers)) {
		if strings.HasPrefix(name, "x-amz-") {
			lines = append(lines, url.QueryEscape(name)+":"+value(name))
		}
	}
	separator := "?"
	for _, name := range subresources {
		if !s.query.Has(name) {
			continue
		}
		path, separator = path+separator+name, "&"
		if v := s.query.Get(name); v != "" {
			path += "=" + v
		}
	}
	return strings.Join(append(lines, path), "\n")
}
