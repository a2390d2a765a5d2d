package s3api

import (
	"cmp"
	"crypto/md5"
	"encoding/base64"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/runnel-io/runnel/service/bucketsvc/internal/backend"
	"github.com/runnel-io/runnel/service/bucketsvc/internal/checksum"
	"github.com/runnel-io/runnel/service/bucketsvc/store"
)

const (
	maxUpload       = 5 << 30 // of one request
	maxUserMetadata = 2 << 10
	maxHeaders      = 8 << 10 // all that are stored with an object
	checksumPrefix  = "x-amz-checksum-"
	metadataPrefix  = "x-amz-meta-"
)

// contentHeaders are stored with an object and returned with it.
var contentHeaders = []string{"cache-control", "content-disposition", "content-encoding", "content-language", "content-type", "expires"}

func quote(etag string) string   { return `"` + etag + `"` }
func unquote(etag string) string { return strings.Trim(etag, `" `) }

// set sets a response header with exactly that spelling. boto3 takes the keys of metadata from it.
func (c *call) set(name, value string) { c.w.Header()[name] = []string{value} }

func isText(s string) bool {
	return utf8.ValidString(s) && !strings.ContainsFunc(s, func(r rune) bool { return unicode.IsControl(r) && r != '\t' })
}

// storedHeaders returns the headers of a request that belong to the object.
func storedHeaders(header http.Header) (map[string]string, error) {
	stored, user, all := map[string]string{}, 0, 0
	for name, values := range header {
		name, value := strings.ToLower(name), strings.Join(values, ",")
		if name == "content-encoding" {
			codings := slices.DeleteFunc(strings.Split(value, ","), func(s string) bool { return strings.TrimSpace(s) == "aws-chunked" })
			value = strings.TrimSpace(strings.Join(codings, ","))
		}
		if key, ok := strings.CutPrefix(name, metadataPrefix); ok {
			user += len(key) + len(value)
		} else if value == "" || !slices.Contains(contentHeaders, name) && !slices.Contains(storageHeaders, name) {
			continue
		}
		if !isText(name + value) {
			return nil, invalid("The header %.100q must be UTF-8 without control characters.", name)
		}
		stored[name], all = value, all+len(name)+len(value)
	}
	if user > maxUserMetadata || all > maxHeaders {
		return nil, badRequest("MetadataTooLarge", "An object can have %d bytes of user metadata, and %d bytes of headers in all.", maxUserMetadata, maxHeaders)
	}
	return stored, nil
}

// attributes returns what the request says about a new object, and confirms its storage headers in the response.
func (c *call) attributes() (a store.Attributes, err error) {
	if a.Headers, err = storedHeaders(c.header); err != nil {
		return a, err
	}
	if err := c.acceptEncryption(a.Headers); err != nil {
		return a, err
	}
	c.setStorageHeaders(a.Headers)
	if a.Tags, err = parseTagHeader(c.header.Get("X-Amz-Tagging")); err != nil || len(a.Tags) == 0 {
		return a, err
	}
	return a, c.Authorize("s3:PutObjectTagging", arn(c.bucket.Name, c.key))
}

func parseAlgorithm(name string) (string, error) {
	if name = strings.ToUpper(name); name != "" && !slices.Contains(checksum.Algorithms, name) {
		return "", notImplemented("the checksum algorithm %.50q; use one of %s", name, strings.Join(checksum.Algorithms, ", "))
	}
	return name, nil
}

// sentAlgorithm returns the algorithm of the checksum that a request has in a header or trailer, or "".
func sentAlgorithm(header http.Header) (algorithm string, err error) {
	names := strings.Split(strings.Join(header["X-Amz-Trailer"], ","), ",")
	for name := range header {
		names = append(names, name)
	}
	for _, name := range names {
		name, ok := strings.CutPrefix(strings.ToLower(strings.TrimSpace(name)), checksumPrefix)
		if !ok || name == "algorithm" || name == "type" || name == "mode" {
			continue
		}
		if algorithm != "" {
			return "", badRequest("InvalidRequest", "Expecting a single x-amz-checksum- header. Multiple checksum types are not allowed.")
		}
		if algorithm, err = parseAlgorithm(name); err != nil {
			return "", err
		}
	}
	return algorithm, nil
}

// body returns the request's body with the checksums to verify.
func (c *call) body() (b store.Body, err error) {
	b = store.Body{Reader: c.HTTP.Body, Size: c.HTTP.ContentLength, Limit: maxUpload}
	if c.header.Get("Content-Range") != "" {
		return b, notImplemented("Content-Range in an upload")
	}
	if c.HTTP.Trailer == nil && strings.Contains(c.header.Get("Content-Encoding"), "aws-chunked") && c.header.Get("X-Amz-Decoded-Content-Length") != "" {
		return b, badRequest("InvalidRequest", "An aws-chunked body needs a STREAMING- value in x-amz-content-sha256.")
	}
	if values := c.header["Content-Md5"]; values != nil {
		if b.MD5, err = base64.StdEncoding.DecodeString(values[0]); err != nil || len(b.MD5) != md5.Size {
			return b, badRequest("InvalidDigest", "The Content-MD5 you specified is not the base64 of 16 bytes.")
		}
	}
	if b.Algorithm, err = sentAlgorithm(c.header); b.Algorithm != "" {
		name := checksumPrefix + b.Algorithm
		b.Checksum = func() string { return cmp.Or(c.header.Get(name), c.HTTP.Trailer.Get(name)) }
	}
	return b, err
}

func checksumType(d store.Digest) string {
	switch {
	case d.Checksum == "":
		return ""
	case strings.Contains(d.Checksum, "-"):
		return composite
	}
	return fullObject
}

func (c *call) setChecksum(d store.Digest) {
	if d.Checksum != "" {
		c.set(checksumPrefix+strings.ToLower(d.Algorithm), d.Checksum)
		c.set(checksumPrefix+"type", checksumType(d))
	}
}

func checksumElement(d store.Digest) element {
	if !slices.Contains(checksum.Algorithms, d.Algorithm) { // it becomes markup, and was read from a file
		return element{}
	}
	return text("Checksum"+d.Algorithm, d.Checksum)
}

// expectedETag returns the store.Condition.ETag for a value of If-Match. A value that is only quotes
// matches nothing, and must not mean that there is no condition.
func expectedETag(value string) string { return cmp.Or(unquote(value), value) }

// writeCondition returns the condition of a write.
func (c *call) writeCondition() (store.Condition, error) {
	none := c.header.Get("If-None-Match")
	if none != "" && unquote(none) != "*" || c.header.Get("If-Modified-Since")+c.header.Get("If-Unmodified-Since") != "" {
		return store.Condition{}, notImplemented("conditions on a write other than If-Match and If-None-Match: *")
	}
	return store.Condition{Absent: none != "", ETag: expectedETag(c.header.Get("If-Match"))}, nil
}

// checkRead evaluates the conditional headers whose names begin with prefix, in the order of RFC 9110.
func checkRead(header http.Header, prefix string, o *store.Info) (notModified bool, err error) {
	// unchanged reports whether o is what the client has, judged by ETags or else by time.
	unchanged := func(byETag, byTime string) (same, asked bool) {
		if etags := header.Get(prefix + byETag); etags != "" {
			return slices.ContainsFunc(strings.Split(etags, ","), func(etag string) bool {
				etag = unquote(strings.TrimPrefix(strings.TrimSpace(etag), "W/"))
				return etag == "*" || etag == o.ETag
			}), true
		}
		t, err := http.ParseTime(header.Get(prefix + byTime))
		return !o.Modified.Truncate(time.Second).After(t), err == nil
	}
	if same, asked := unchanged("If-Match", "If-Unmodified-Since"); asked && !same {
		return false, store.ErrPrecondition
	}
	same, asked := unchanged("If-None-Match", "If-Modified-Since")
	return asked && same, nil
}

// parseRange clips a Range header to an object. ok is false for anything but one well-formed range,
// which S3 ignores. A range that cannot be satisfied has no length.
func parseRange(header string, size int64) (s backend.Span, ok bool) {
	spec, isBytes := strings.CutPrefix(header, "bytes=")
	from, to, isRange := strings.Cut(spec, "-")
	if !isBytes || !isRange || from+to == "" || strings.Trim(from+to, "0123456789") != "" {
		return backend.Span{}, false
	}
	first, _ := strconv.ParseInt(from, 10, 64) // a number that is too large gives the largest
	last, _ := strconv.ParseInt(to, 10, 64)
	switch {
	case from == "":
		first, last = max(0, size-last), size
	case to == "":
		last = size
	case last < first:
		return backend.Span{}, false
	}
	if first >= size {
		return backend.Span{}, true
	}
	return backend.Span{Offset: first, Length: min(last, size-1) - first + 1}, true
}

// count returns a query parameter that is a number from 0, or otherwise if it is missing.
func (c *call) count(name string, otherwise int) (int, error) {
	if c.query.Get(name) == "" {
		return otherwise, nil
	}
	n, err := strconv.ParseUint(c.query.Get(name), 10, 31)
	if err != nil {
		return 0, invalid("%s must be an integer between 0 and 2147483647.", name)
	}
	return int(n), nil
}
