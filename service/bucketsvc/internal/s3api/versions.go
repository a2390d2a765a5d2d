package s3api

import (
	"bufio"
	"cmp"

	"github.com/runnel-io/runnel/service/bucketsvc/internal/backend"
	"github.com/runnel-io/runnel/service/bucketsvc/internal/registry"
)

// nullVersion is the version of every object in a bucket without versioning.
const nullVersion = "null"

func checkVersion(id string) error {
	if id != "" && id != nullVersion {
		return invalid("Invalid version id specified: this bucket keeps no earlier versions, so the only version is %q.", nullVersion)
	}
	return nil
}

// ref returns the object that a key and a version ID name. The caller has been authorized for the action on the
// key, such as s3:GetObject. Where versions are real, naming one also needs versionAction.
func (c *call) ref(b *registry.Bucket, key, version, versionAction string) (backend.Ref, error) {
	if version == "" || !b.HasVersions() {
		return backend.Ref{Key: key}, checkVersion(version)
	}
	return backend.Ref{Key: key, Version: version}, c.Authorize("s3:"+versionAction, arn(b.Name, key))
}

// object is ref for the request's own object.
func (c *call) object(versionAction string) (backend.Ref, error) {
	return c.ref(c.bucket, c.key, c.query.Get("versionId"), versionAction)
}

func (c *call) setVersion(id string) {
	if id != "" {
		c.set("x-amz-version-id", id)
	}
}

func (c *call) listVersions() error {
	l, err := c.listing("max-keys", "key-marker")
	if err != nil {
		return err
	}
	version := c.query.Get("version-id-marker")
	result := l.root("ListVersionsResult", text("KeyMarker", l.encode(l.After)), text("VersionIdMarker", version))
	if c.bucket.HasVersions() { // SeaweedFS can skip keys in a listing of versions, so it is used only if there are any
		if status, err := c.bucket.Remote.Versioning(c.ctx); err != nil {
			return err
		} else if status != "" {
			return c.listStoredVersions(l, version, result)
		}
	}
	if err := checkVersion(version); err != nil {
		return err
	}
	page, err := c.bucket.List(c.ctx, l.Query)
	if err != nil {
		return err
	}
	if page.Next != "" {
		result.add(text("NextKeyMarker", l.encode(page.Next)), text("NextVersionIdMarker", nullVersion))
	}
	return c.replyPage(l, page, result, group("Version", text("VersionId", nullVersion), boolean("IsLatest", true), account("Owner", c.bucket.Account)))
}

func (c *call) listStoredVersions(l *listing, after string, result element) error {
	page, err := c.bucket.Remote.Versions(c.ctx, l.Query, after)
	if err != nil {
		return err
	}
	result.add(text("Name", c.bucket.Name), number("MaxKeys", l.Limit), boolean("IsTruncated", page.Next.Key != ""),
		optional("NextKeyMarker", l.encode(page.Next.Key)), optional("NextVersionIdMarker", page.Next.Version))
	result.rest = func(w *bufio.Writer) {
		for _, v := range page.Versions {
			e := group("DeleteMarker", text("Key", l.encode(v.Key)), timestamp("LastModified", v.Modified))
			if !v.Marker {
				e = l.entry("Version", &v.Info)
			}
			e.add(text("VersionId", cmp.Or(v.ID, nullVersion)), boolean("IsLatest", v.Latest), account("Owner", c.bucket.Account))
			e.write(w)
		}
		l.writePrefixes(w, page.Prefixes)
	}
	return c.reply(result)
}
