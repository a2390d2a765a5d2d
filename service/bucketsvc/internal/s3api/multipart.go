package s3api

import (
	"cmp"
	"encoding/xml"
	"net/url"
	"strconv"
	"strings"

	"github.com/runnel-io/runnel/service/bucketsvc/internal/checksum"
	"github.com/runnel-io/runnel/service/bucketsvc/store"
)

// The types of checksum.
const (
	fullObject = "FULL_OBJECT"
	composite  = "COMPOSITE"
)

func uploadChecksumType(u store.Upload) string {
	switch {
	case u.Algorithm == "":
		return ""
	case u.FullObject:
		return fullObject
	}
	return composite
}

func (c *call) createUpload() (err error) {
	u := store.Upload{Key: c.key}
	if u.Attributes, err = c.attributes(); err != nil {
		return err
	}
	if acl := c.header.Get(aclHeader); acl != "" {
		u.Headers[aclHeader] = acl // for addConditions
	}
	if u.Algorithm, err = parseAlgorithm(c.header.Get("X-Amz-Checksum-Algorithm")); err != nil {
		return err
	}
	kind := c.header.Get("X-Amz-Checksum-Type")
	u.FullObject = u.Algorithm == "CRC64NVME" || kind == fullObject && checksum.IsCRC(u.Algorithm)
	if kind != "" && kind != uploadChecksumType(u) {
		return badRequest("InvalidRequest", "The checksum type %.50q cannot be used with the checksum algorithm %q.", kind, u.Algorithm)
	}
	if u, err = c.bucket.CreateUpload(c.ctx, u); err != nil {
		return err
	}
	if u.Algorithm != "" {
		c.set(checksumPrefix+"algorithm", u.Algorithm)
		c.set(checksumPrefix+"type", uploadChecksumType(u))
	}
	return c.reply(group("InitiateMultipartUploadResult", text("Bucket", c.bucket.Name), text("Key", c.key), text("UploadId", u.ID)))
}

func (c *call) upload() (store.Upload, error) {
	return c.bucket.Upload(c.ctx, c.key, c.query.Get("uploadId"))
}

func (c *call) partNumber() (int, error) {
	n, err := strconv.Atoi(c.query.Get("partNumber"))
	if err != nil || n < 1 || n > store.MaxParts {
		return 0, invalid("Part number must be an integer between 1 and %d, inclusive.", store.MaxParts)
	}
	return n, nil
}

func (c *call) uploadAndPart() (u store.Upload, number int, err error) {
	if number, err = c.partNumber(); err == nil {
		u, err = c.upload()
	}
	return u, number, err
}

func (c *call) uploadPart() error {
	u, number, err := c.uploadAndPart()
	if err != nil {
		return err
	}
	body, err := c.body()
	if err != nil {
		return err
	}
	if u.Algorithm != "" && body.Algorithm != "" && body.Algorithm != u.Algorithm {
		return badRequest("InvalidRequest", "The upload was created with the checksum algorithm %s, but the part has %s.", u.Algorithm, body.Algorithm)
	}
	part, err := c.bucket.PutPart(c.ctx, u, number, body)
	if err == nil {
		c.uploaded(part.Digest, part.Size)
	}
	return err
}

// completeRequest accepts any root element, as S3 does.
type completeRequest struct {
	Parts []struct {
		PartNumber int
		ETag       string
		Others     []struct {
			XMLName xml.Name
			Value   string `xml:",chardata"`
		} `xml:",any"`
	} `xml:"Part"`
}

func (r *completeRequest) parts() ([]store.Part, error) {
	if n := len(r.Parts); n == 0 || n > store.MaxParts {
		return nil, malformed("it must list 1 to %d parts", store.MaxParts)
	}
	parts := make([]store.Part, len(r.Parts))
	for i, p := range r.Parts {
		parts[i].Number, parts[i].ETag = p.PartNumber, unquote(p.ETag)
		for _, other := range p.Others {
			if strings.HasPrefix(other.XMLName.Local, "Checksum") {
				parts[i].Checksum = cmp.Or(other.Value, parts[i].Checksum)
			}
		}
	}
	return parts, nil
}

func (c *call) completion() (want store.Completion, err error) {
	body, err := c.body()
	if err != nil {
		return want, err
	}
	if body.Checksum != nil { // here it describes the object, not the request
		want.Algorithm, want.Checksum, body.Checksum = body.Algorithm, body.Checksum(), nil
	}
	if header := c.header.Get("X-Amz-Mp-Object-Size"); header != "" {
		size, err := strconv.ParseInt(header, 10, 64)
		if err != nil {
			return want, invalid("x-amz-mp-object-size must be a number of bytes.")
		}
		want.Size = &size
	}
	if want.Condition, err = c.writeCondition(); err != nil {
		return want, err
	}
	var request completeRequest
	if err = c.decodeBody(body, &request); err == nil {
		want.Parts, err = request.parts()
	}
	return want, err
}

func (c *call) completeUpload() error {
	want, err := c.completion()
	if err != nil {
		return err
	}
	location := url.URL{Scheme: "http", Host: c.HTTP.Host, Path: c.HTTP.URL.Path}
	if c.Caller.Secure {
		location.Scheme = "https"
	}
	return c.replyAfter(func() (element, error) {
		o, err := c.bucket.Complete(c.ctx, c.key, c.query.Get("uploadId"), want)
		c.newVersion = o.Version
		return group("CompleteMultipartUploadResult", text("Location", location.String()), text("Bucket", c.bucket.Name), text("Key", c.key),
			text("ETag", quote(o.ETag)), checksumElement(o.Digest), optional("ChecksumType", checksumType(o.Digest))), err
	})
}

func (c *call) abortUpload() error {
	u, err := c.upload()
	if err != nil {
		return err
	}
	return c.bucket.Abort(c.ctx, u)
}

func (c *call) uploadMembers(u store.Upload) []element {
	return []element{
		text("UploadId", u.ID), account("Initiator", c.bucket.Account), account("Owner", c.bucket.Account), storageClass(u.Headers),
		optional("ChecksumAlgorithm", u.Algorithm), optional("ChecksumType", uploadChecksumType(u)),
	}
}

func (c *call) listParts() error {
	u, err1 := c.upload()
	after, err2 := c.count("part-number-marker", 0)
	limit, err3 := c.count("max-parts", maxPage)
	if err := cmp.Or(err1, err2, err3); err != nil {
		return err
	}
	parts, more, err := c.bucket.Parts(c.ctx, u, after, min(limit, maxPage))
	if err != nil {
		return err
	}
	result := group("ListPartsResult", text("Bucket", c.bucket.Name), text("Key", c.key),
		number("PartNumberMarker", after), number("MaxParts", min(limit, maxPage)), boolean("IsTruncated", more && limit > 0))
	result.add(c.uploadMembers(u)...)
	for _, p := range parts {
		after = p.Number
		result.add(group("Part", number("PartNumber", p.Number), timestamp("LastModified", p.Modified),
			text("ETag", quote(p.ETag)), number("Size", p.Size), checksumElement(p.Digest)))
	}
	result.add(number("NextPartNumberMarker", after))
	return c.reply(result)
}

func (c *call) listUploads() error {
	l, err := c.listing("max-uploads", "key-marker")
	if err != nil {
		return err
	}
	uploads, err := c.bucket.Uploads(c.ctx)
	if err != nil {
		return err
	}
	lastKey, lastID, count, more := l.After, c.query.Get("upload-id-marker"), 0, false
	result := l.root("ListMultipartUploadsResult", text("Bucket", c.bucket.Name), number("MaxUploads", l.Limit),
		text("KeyMarker", l.encode(lastKey)), text("UploadIdMarker", lastID))
	var prefixes []element
	for _, u := range uploads {
		prefix := l.Group(u.Key)
		if prefix != "" {
			u = store.Upload{Key: prefix}
		}
		if !strings.HasPrefix(u.Key, l.Prefix) || u.Key < lastKey || u.Key == lastKey && (lastID == "" || u.ID <= lastID) {
			continue
		}
		if more = count == l.Limit; more {
			break
		}
		if lastKey, lastID, count = u.Key, u.ID, count+1; prefix != "" {
			prefixes = append(prefixes, l.commonPrefix(prefix))
		} else {
			result.add(group("Upload", append(c.uploadMembers(u), text("Key", l.encode(u.Key)), timestamp("Initiated", u.Initiated))...))
		}
	}
	result.add(prefixes...)
	result.add(boolean("IsTruncated", more && count > 0), text("NextKeyMarker", l.encode(lastKey)), text("NextUploadIdMarker", lastID))
	return c.reply(result)
}
