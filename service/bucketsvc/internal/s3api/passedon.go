package s3api

import (
	"encoding/xml"

	"github.com/runnel-io/runnel/service/bucketsvc/internal/s3store"
	"github.com/runnel-io/runnel/service/internal/bucketclaim"
)

// A setting that an object store honors is kept only there, so that reading it back never claims more than the
// store does. The bucket's claim has the setting only if the store cannot honor it.

// passOn gives a validated setting to the bucket's object store, and reports whether that honors it. The
// document "" deletes the setting.
func (c *call) passOn(setting bucketclaim.Setting, document string) (bool, error) {
	switch b := c.bucket.Remote; {
	case b == nil:
	case setting == bucketclaim.Versioning:
		var v struct{ Status string }
		if err := xml.Unmarshal([]byte(document), &v); err != nil || v.Status == "" {
			return c.bucket.HasVersions(), err // a document without a status changes nothing
		}
		return b.SetVersioning(c.ctx, v.Status)
	case setting == bucketclaim.Encryption:
		var e s3store.Encryption
		if document != "" {
			if err := xml.Unmarshal([]byte(document), &e); err != nil {
				return false, err
			}
		}
		if e.Algorithm == "" {
			return false, b.DeleteEncryption(c.ctx)
		}
		return b.SetEncryption(c.ctx, e)
	}
	return false, nil
}

// passedOn returns the members of a setting that the bucket's object store has.
func (c *call) passedOn(setting bucketclaim.Setting) (element, error) {
	switch b := c.bucket.Remote; {
	case b == nil:
	case setting == bucketclaim.Versioning:
		status, err := b.Versioning(c.ctx)
		return optional("Status", status), err
	case setting == bucketclaim.Encryption:
		e, err := b.Encryption(c.ctx)
		if e.Algorithm == "" {
			return element{}, err
		}
		return group("Rule", group("ApplyServerSideEncryptionByDefault", text("SSEAlgorithm", e.Algorithm), optional("KMSMasterKeyID", e.Key)),
			boolean("BucketKeyEnabled", e.BucketKey)), nil
	}
	return element{}, nil
}
