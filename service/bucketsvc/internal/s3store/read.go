package s3store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awsmiddleware "github.com/aws/aws-sdk-go-v2/aws/middleware"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/runnel-io/runnel/service/bucketsvc/internal/backend"
	"github.com/runnel-io/runnel/service/bucketsvc/store"
)

func responseOf(m middleware.Metadata) *http.Response {
	return awsmiddleware.GetRawResponse(m).(*smithyhttp.Response).Response
}

// storeTime returns the time of a response by the store's clock, which also dates its objects.
func storeTime(m middleware.Metadata) time.Time {
	t, _ := awsmiddleware.GetServerTime(m)
	return cmp.Or(t, time.Now())
}

// describe returns the object in a response to GET or HEAD, and the span that the response has.
func (b *Bucket) describe(key string, r *http.Response) (info backend.Info, s backend.Span) {
	info.Key, info.ETag = key, unquote(aws.String(r.Header.Get("ETag")))
	info.Modified, _ = http.ParseTime(r.Header.Get("Last-Modified"))
	info.TagCount, _ = strconv.Atoi(r.Header.Get("X-Amz-Tagging-Count"))
	info.Version = b.version(aws.String(r.Header.Get("X-Amz-Version-Id")))
	readHeaders(r.Header, &info.Info)
	var last int64
	if _, err := fmt.Sscanf(r.Header.Get("Content-Range"), "bytes %d-%d/%d", &s.Offset, &last, &info.Size); err == nil {
		return info, backend.Span{Offset: s.Offset, Length: last - s.Offset + 1}
	}
	info.Size = r.ContentLength
	return info, backend.Span{Length: info.Size}
}

// version hides the versions of a real bucket whose folders are served, because clients cannot use them.
func (b *Bucket) version(id *string) string {
	if !b.IsReal() {
		return ""
	}
	return aws.ToString(id)
}

func unquote(etag *string) string { return strings.Trim(aws.ToString(etag), `"`) }

func (b *Bucket) head(ctx context.Context, key, version string) (backend.Info, error) {
	real, id, err := b.locate(backend.Ref{Key: key, Version: version})
	if err != nil {
		return backend.Info{}, err
	}
	out, err := b.client.HeadObject(ctx, &s3.HeadObjectInput{Bucket: &b.at.Bucket, Key: real, VersionId: id})
	if err != nil {
		return backend.Info{}, b.translate(err)
	}
	info, _ := b.describe(key, responseOf(out.ResultMetadata))
	if strings.HasSuffix(key, "/") && strings.HasSuffix(info.ETag, "-0") { // a folder of SeaweedFS that has no marker
		return backend.Info{}, store.ErrNoKey
	}
	// With versioning, an old SeaweedFS also describes a folder's name as an empty object with the version "null".
	if info.Size == 0 && aws.ToString(out.VersionId) == "null" && !strings.HasSuffix(key, "/") && b.store.isOldSeaweedFS() {
		if _, err := b.client.HeadObject(ctx, &s3.HeadObjectInput{Bucket: &b.at.Bucket, Key: aws.String(*real + "/")}); !isNotFound(err) {
			return backend.Info{}, cmp.Or(b.translate(err), store.ErrNoKey)
		}
	}
	return info, nil
}

// Open implements backend.Bucket. The object can be read for as long as ctx lasts.
func (b *Bucket) Open(ctx context.Context, ref backend.Ref, hint backend.Hint) (o *backend.Object, err error) {
	c := &content{ctx: ctx, bucket: b, ref: ref}
	o = &backend.Object{Content: c}
	switch {
	case hint.Part > 0:
		err = c.openPart(o, hint.Part)
	case hint.Content:
		o.Info, _, err = c.get(&s3.GetObjectInput{Range: optional(hint.Range)})
	}
	// An empty object is confirmed too, because SeaweedFS responds to a GET of a folder as if it were one.
	if err == errRange || err == nil && o.Size == 0 {
		o.Info, err = b.head(ctx, ref.Key, ref.Version)
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	c.etag = o.ETag
	return o, nil
}

func optional(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}

var errRange = errors.New("the range is outside the object")

// content is a backend.Content.
type content struct {
	ctx    context.Context
	bucket *Bucket
	ref    backend.Ref
	etag   string

	body   io.ReadCloser // of the latest request, or nil
	span   backend.Span  // that body has
	unread bool
}

func (c *content) get(in *s3.GetObjectInput) (info backend.Info, parts int, err error) {
	c.Close()
	b := c.bucket
	if in.Key, in.VersionId, err = b.locate(c.ref); err != nil {
		return info, 0, err
	}
	in.Bucket = &b.at.Bucket
	out, err := b.client.GetObject(c.ctx, in)
	if statusOf(err) == http.StatusRequestedRangeNotSatisfiable {
		return info, 0, errRange
	} else if err != nil {
		return info, 0, b.translate(err)
	}
	c.body, c.unread = out.Body, true
	if info, c.span = b.describe(c.ref.Key, responseOf(out.ResultMetadata)); info.Size < 0 {
		return info, 0, errRange // a description is still available
	}
	return info, int(aws.ToInt32(out.PartsCount)), nil
}

func (c *content) openPart(o *backend.Object, number int) (err error) {
	o.Info, o.PartCount, err = c.get(&s3.GetObjectInput{PartNumber: aws.Int32(int32(number))})
	o.Part = c.span
	beyond := number > max(o.PartCount, 1) && (err == nil || err == errRange) || errors.Is(err, store.ErrInvalidPart) || errors.Is(err, backend.ErrNoPart)
	if beyond {
		o.Info, err = c.bucket.head(c.ctx, c.ref.Key, c.ref.Version)
	}
	if err == nil && uploadID.MatchString(o.UploadID) {
		s := c.bucket.store
		if _, err = s.existingPrivate().head(c.ctx, gapsFolder+o.UploadID, ""); err == nil { // SeaweedFS would return another range, or none
			return s.unsupported("reading a part of an object whose part numbers had gaps; use a Range")
		}
		err = ifPresent(err)
	}
	if err == nil && beyond {
		return backend.ErrNoPart
	}
	return err
}

// Reader implements backend.Content.
func (c *content) Reader(s backend.Span) (io.Reader, error) {
	if s.Length == 0 {
		return strings.NewReader(""), nil
	}
	if !c.unread || c.span != s {
		info, _, err := c.get(&s3.GetObjectInput{Range: aws.String(fmt.Sprintf("bytes=%d-%d", s.Offset, s.Offset+s.Length-1))})
		if err != nil && err != errRange {
			return nil, err
		} else if err != nil || info.ETag != c.etag || c.span != s {
			return nil, fmt.Errorf("%w: the object changed while it was being read", backend.ErrConflict)
		}
	}
	c.unread = false
	return download{c}, nil
}

// Close implements backend.Content.
func (c *content) Close() error {
	body := cmp.Or[io.ReadCloser](c.body, http.NoBody)
	c.body, c.unread = nil, false
	return body.Close()
}

// downloadStep is the most bytes that a download holds at a time.
const downloadStep = 256 << 10

// download names the store in the errors of a response's body.
type download struct{ *content }

func (d download) Read(p []byte) (int, error) {
	n, err := d.body.Read(p)
	if err != nil && err != io.EOF && d.ctx.Err() == nil {
		err = d.bucket.store.unavailable(err, fmt.Sprintf("%.200s", rootCause(err)))
	}
	return n, err
}

// WriteTo copies in larger steps than io.Copy, which saves system calls and resets of timers.
func (d download) WriteTo(w io.Writer) (int64, error) {
	return io.CopyBuffer(struct{ io.Writer }{w}, struct{ io.Reader }{d}, make([]byte, min(d.span.Length, downloadStep)))
}
