package s3api

import (
	"cmp"
	"fmt"
	"net/url"
	"strings"

	"github.com/runnel-io/runnel/service/bucketsvc/internal/backend"
	"github.com/runnel-io/runnel/service/bucketsvc/internal/registry"
	"github.com/runnel-io/runnel/service/bucketsvc/store"
)

// parseCopySource parses [/]BUCKET/KEY[?versionId=ID], which is URL-encoded.
func parseCopySource(header string) (bucket, key, version string, err error) {
	path, version, _ := strings.Cut(header, "?versionId=")
	path, err = url.PathUnescape(path)
	bucket, key, _ = strings.Cut(strings.TrimPrefix(path, "/"), "/")
	if err != nil || bucket == "" || key == "" {
		return "", "", "", invalid("x-amz-copy-source must be BUCKET/KEY, URL-encoded.")
	}
	if unescaped, err := url.PathUnescape(version); err == nil {
		version = unescaped
	}
	return bucket, key, version, nil
}

// source is the open source of a copy.
type source struct {
	*backend.Object
	bucket *registry.Bucket
	ref    backend.Ref
	arn    string
}

func (s *source) close() {
	s.Object.Close()
	s.bucket.Close()
}

// openSource authorizes and opens the source of a copy.
func (c *call) openSource(hint backend.Hint) (*source, error) {
	name, key, version, err := parseCopySource(c.header.Get("X-Amz-Copy-Source"))
	if err != nil {
		return nil, err
	}
	s := &source{arn: arn(name, key)}
	if err := c.Authorize("s3:GetObject", s.arn); err != nil {
		return nil, err
	}
	if s.bucket, err = c.open(name, "X-Amz-Source-Expected-Bucket-Owner"); err != nil {
		return nil, err
	}
	if s.ref, err = c.ref(s.bucket, key, version, "GetObjectVersion"); err == nil {
		s.Object, err = s.bucket.Open(c.ctx, s.ref, hint)
	}
	if err != nil {
		s.bucket.Close()
		return nil, err
	}
	if notModified, err := checkRead(c.header, "X-Amz-Copy-Source-", &s.Info.Info); notModified || err != nil {
		s.close()
		return nil, store.ErrPrecondition
	}
	if s.Version != "" {
		c.set("x-amz-copy-source-version-id", s.Version)
	}
	return s, nil
}

func (s *source) body(span backend.Span) (store.Body, error) {
	r, err := s.Reader(span)
	return store.Body{Reader: r, Size: span.Length, Limit: maxUpload}, err
}

// copiedAttributes returns the attributes of a copy.
func (c *call) copiedAttributes(source *source) (store.Attributes, error) {
	a, err := c.attributes()
	keeps := func(header string) bool {
		directive := cmp.Or(c.header.Get(header), "COPY")
		if directive != "COPY" && directive != "REPLACE" {
			err = invalid("%s must be COPY or REPLACE.", header)
		}
		return directive == "COPY"
	}
	keepsHeaders, keepsTags, to := keeps("x-amz-metadata-directive"), keeps("x-amz-tagging-directive"), arn(c.bucket.Name, c.key)
	if keepsHeaders {
		a.Headers = inheritHeaders(source.Headers, a.Headers)
	}
	if keepsTags && err == nil {
		if a.Tags = source.Tags; len(a.Tags) < source.TagCount {
			a.Tags, err = source.bucket.ObjectTags(c.ctx, source.ref)
		}
	}
	switch {
	case err != nil:
	case source.arn == to && source.ref.Version == "" && keepsHeaders && c.header.Get("X-Amz-Checksum-Algorithm")+c.header.Get(classHeader)+c.header.Get(encryptionHeader) == "":
		err = badRequest("InvalidRequest", "This copy request is illegal because it is trying to copy an object to itself without changing the object's metadata.")
	case keepsTags && len(a.Tags) > 0:
		err = cmp.Or(c.Authorize("s3:GetObjectTagging", source.arn), c.Authorize("s3:PutObjectTagging", to))
	}
	return a, err
}

func (c *call) copyObject() error {
	source, err := c.openSource(backend.Hint{Content: true})
	if err != nil {
		return err
	}
	defer source.close()
	attributes, err := c.copiedAttributes(source)
	if err != nil {
		return err
	}
	condition, err := c.writeCondition()
	if err != nil {
		return err
	}
	body, err := source.body(backend.Span{Length: source.Size})
	if err != nil {
		return err
	}
	if body.Algorithm, err = parseAlgorithm(cmp.Or(c.header.Get("X-Amz-Checksum-Algorithm"), source.Algorithm)); err != nil {
		return err
	}
	return c.replyAfter(func() (element, error) {
		o, err := c.bucket.Put(c.ctx, c.key, body, attributes, condition)
		c.newVersion = o.Version
		return group("CopyObjectResult", timestamp("LastModified", o.Modified), text("ETag", quote(o.ETag)), checksumElement(o.Digest)), err
	})
}

func (c *call) copyPart() error {
	upload, number, err := c.uploadAndPart()
	if err != nil {
		return err
	}
	hint, header := backend.Hint{Content: true}, c.header.Get("X-Amz-Copy-Source-Range")
	if _, ranged := parseRange(header, 0); ranged {
		hint.Range = header
	}
	source, err := c.openSource(hint)
	if err != nil {
		return err
	}
	defer source.close()
	s := backend.Span{Length: source.Size}
	if header != "" {
		if s, _ = parseRange(header, source.Size); s.Length == 0 || header != fmt.Sprintf("bytes=%d-%d", s.Offset, s.Offset+s.Length-1) {
			return invalid("x-amz-copy-source-range must be bytes=FIRST-LAST within the source object, which has %d bytes.", source.Size)
		}
	}
	body, err := source.body(s)
	if err != nil {
		return err
	}
	return c.replyAfter(func() (element, error) {
		p, err := c.bucket.PutPart(c.ctx, upload, number, body)
		return group("CopyPartResult", timestamp("LastModified", p.Modified), text("ETag", quote(p.ETag)), checksumElement(p.Digest)), err
	})
}
