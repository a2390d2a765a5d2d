package s3api

import (
	"cmp"
	"encoding/xml"

	"github.com/runnel-io/runnel/service/bucketsvc/internal/backend"
	"github.com/runnel-io/runnel/service/bucketsvc/store"
)

func (c *call) putObject() error {
	attributes, err := c.attributes()
	if err != nil {
		return err
	}
	condition, err := c.writeCondition()
	if err != nil {
		return err
	}
	body, err := c.body()
	if err != nil {
		return err
	}
	info, err := c.bucket.Put(c.ctx, c.key, body, attributes, condition)
	if err == nil {
		c.uploaded(info.Digest, info.Size)
		c.setVersion(info.Version)
	}
	return err
}

func (c *call) uploaded(d store.Digest, size int64) {
	c.BytesIn.Add(float64(size))
	c.set("ETag", quote(d.ETag))
	c.setChecksum(d)
}

func (c *call) deleteObject() error {
	condition, err := c.writeCondition()
	if err != nil || condition.Absent {
		return notImplemented("conditions on a deletion other than If-Match")
	}
	ref, err := c.object("DeleteObjectVersion")
	if err != nil {
		return err
	}
	d := c.bucket.Delete(c.ctx, backend.Deletion{Ref: ref, ETag: condition.ETag})[0]
	if c.setVersion(d.Version); d.Marker {
		c.set("x-amz-delete-marker", "true")
	}
	return d.Err
}

type deleteRequest struct {
	XMLName xml.Name `xml:"Delete"`
	Quiet   bool
	Objects []struct {
		Key, ETag string
		Version   string  `xml:"VersionId"`
		Unknown   unknown `xml:",any"`
	} `xml:"Object"`
}

func (c *call) deleteObjects() error {
	var request deleteRequest
	if err := c.readXML(&request); err != nil {
		return err
	}
	if n := len(request.Objects); n == 0 || n > maxPage {
		return malformed("it must list 1 to %d objects", maxPage)
	}
	errs := make([]error, len(request.Objects))
	var allowed []backend.Deletion
	for i, o := range request.Objects {
		ref, err := c.ref(c.bucket, o.Key, o.Version, "DeleteObjectVersion")
		errs[i] = cmp.Or(c.Authorize("s3:DeleteObject", arn(c.bucket.Name, o.Key)), o.Unknown.check(), err)
		if errs[i] == nil {
			allowed = append(allowed, backend.Deletion{Ref: ref, ETag: expectedETag(o.ETag)})
		}
	}
	outcomes, result := c.bucket.Delete(c.ctx, allowed...), group("DeleteResult")
	for i, o := range request.Objects {
		var d backend.Deleted
		if errs[i] == nil {
			d, errs[i], outcomes = outcomes[0], outcomes[0].Err, outcomes[1:]
		}
		c.AuditItem(c.w, arn(c.bucket.Name, o.Key), translate(errs[i]))
		if which := []element{text("Key", o.Key), optional("VersionId", o.Version)}; errs[i] != nil {
			result.add(c.errorElement(errs[i], which...))
		} else if !request.Quiet {
			if d.Marker {
				which = append(which, boolean("DeleteMarker", true), optional("DeleteMarkerVersionId", d.Version))
			}
			result.add(group("Deleted", which...))
		}
	}
	return c.reply(result)
}
