package s3api

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"

	"github.com/runnel-io/runnel/service/bucketsvc/internal/backend"
	"github.com/runnel-io/runnel/service/bucketsvc/store"
)

// getObject serves GetObject and HeadObject.
func (c *call) getObject() error {
	o, err := c.openRequested()
	if err != nil {
		return err
	}
	defer o.Close()
	notModified, err := checkRead(c.header, "", &o.Info.Info)
	if err != nil {
		return err
	}
	for _, name := range contentHeaders {
		if !isText(c.query.Get("response-" + name)) {
			return invalid("response-%s must be UTF-8 without control characters.", name)
		}
	}
	if notModified {
		c.describe(&o.Info)
		c.w.WriteHeader(http.StatusNotModified)
		return nil
	}
	s, partial, err := c.requestedSpan(o)
	var content io.Reader = http.NoBody
	if err == nil && c.HTTP.Method != http.MethodHead {
		content, err = o.Reader(s)
	}
	if err != nil {
		return err
	}
	c.describe(&o.Info)
	c.set("Content-Length", strconv.FormatInt(s.Length, 10))
	if s.Length == o.Size && strings.EqualFold(c.header.Get("X-Amz-Checksum-Mode"), "ENABLED") {
		c.setChecksum(o.Digest)
	}
	if partial {
		c.set("Content-Range", fmt.Sprintf("bytes %d-%d/%d", s.Offset, s.Offset+s.Length-1, o.Size))
		c.w.WriteHeader(http.StatusPartialContent)
	}
	n, err := io.Copy(c.w, content)
	c.BytesOut.Add(float64(n))
	return err
}

// openRequested opens the object of a GetObject or HeadObject.
func (c *call) openRequested() (*backend.Object, error) {
	ref, err := c.object("GetObjectVersion")
	if err != nil {
		return nil, err
	}
	hint := backend.Hint{Content: c.HTTP.Method != http.MethodHead}
	if _, ranged := parseRange(c.header.Get("Range"), 0); ranged {
		hint.Range = c.header.Get("Range")
	}
	if c.query.Has("partNumber") {
		if hint.Range != "" {
			return nil, badRequest("InvalidRequest", "Cannot specify both Range header and partNumber query parameter.")
		}
		if hint.Part, err = c.partNumber(); err != nil {
			return nil, err
		}
	}
	return c.bucket.Open(c.ctx, ref, hint)
}

func lastModified(o *store.Info) string { return o.Modified.UTC().Format(http.TimeFormat) }

// describe sets the headers of an object.
func (c *call) describe(o *backend.Info) {
	c.setVersion(o.Version)
	c.set("ETag", quote(o.ETag))
	c.set("Last-Modified", lastModified(&o.Info))
	c.set("Accept-Ranges", "bytes")
	c.set("Content-Type", "application/octet-stream")
	for _, name := range contentHeaders {
		if value := cmp.Or(c.query.Get("response-"+name), o.Headers[name]); value != "" {
			c.w.Header().Set(name, value)
		}
	}
	for name, value := range o.Headers {
		if strings.HasPrefix(name, metadataPrefix) {
			c.set(name, value)
		}
	}
	c.setStorageHeaders(o.Headers)
	if o.TagCount > 0 {
		c.set("x-amz-tagging-count", strconv.Itoa(o.TagCount))
	}
	// Objects share this port's origin with every API. An uploaded page must not run scripts with it.
	c.set("Content-Security-Policy", "sandbox")
	c.set("X-Content-Type-Options", "nosniff")
}

// requestedSpan returns the bytes to send, and whether the response is a partial one.
func (c *call) requestedSpan(o *backend.Object) (s backend.Span, partial bool, err error) {
	s, ranged := parseRange(c.header.Get("Range"), o.Size)
	switch version := c.header.Get("If-Range"); {
	case c.query.Has("partNumber"):
		if o.PartCount > 0 {
			c.set("x-amz-mp-parts-count", strconv.Itoa(o.PartCount))
		}
		return o.Part, o.Part.Length > 0, nil
	case !ranged, version != "" && version != quote(o.ETag) && version != lastModified(&o.Info.Info):
		return backend.Span{Length: o.Size}, false, nil
	case s.Length == 0:
		c.set("Content-Range", fmt.Sprintf("bytes */%d", o.Size))
		return s, false, fail(http.StatusRequestedRangeNotSatisfiable, "InvalidRange", "The requested range is not satisfiable: the object has %d bytes.", o.Size)
	}
	return s, true, nil
}
