package s3api

import (
	"cmp"
	"maps"
	"strings"

	"github.com/runnel-io/runnel/internal/aws/unkept"
	"github.com/runnel-io/runnel/service/internal/bucketclaim"
)

const (
	standardClass    = "STANDARD"
	classHeader      = "x-amz-storage-class"
	encryptionHeader = "x-amz-server-side-encryption"
	kmsKeyHeader     = encryptionHeader + "-aws-kms-key-id"
)

// storageHeaders say how to store an object. In a directory they have no effect but to be returned with it.
// Unlike metadata, a copy does not inherit them.
var storageHeaders = []string{classHeader, encryptionHeader, kmsKeyHeader, encryptionHeader + "-bucket-key-enabled", encryptionHeader + "-context"}

func storageClass(headers map[string]string) element {
	return text("StorageClass", cmp.Or(headers[classHeader], standardClass))
}

// acceptEncryption handles the encryption headers of a new object. It marks the bucket before the object
// is written, so that the promise can be listed without reading objects.
func (c *call) acceptEncryption(headers map[string]string) error {
	algorithm := headers[encryptionHeader]
	if headers[kmsKeyHeader] != "" && !strings.HasPrefix(algorithm, "aws:kms") {
		return invalid("%s requires %s to be aws:kms.", kmsKeyHeader, encryptionHeader)
	}
	if algorithm == "" {
		return nil
	}
	if c.bucket.Remote != nil {
		if encrypts, err := c.Buckets.Remote.Encrypts(c.ctx, algorithm, headers[kmsKeyHeader]); encrypts || err != nil {
			return err
		}
	}
	if err := c.accept(unkept.BucketEncryption); err != nil || c.bucket.Settings[bucketclaim.EncryptedUploads] != "" {
		return err
	}
	return c.Buckets.UpdateSettings(c.ctx, c.bucket, func(s bucketclaim.Settings) { s[bucketclaim.EncryptedUploads] = "true" })
}

func (c *call) setStorageHeaders(headers map[string]string) {
	for _, name := range storageHeaders {
		if value := headers[name]; value != "" && (name != classHeader || value != standardClass) { // S3 omits the default
			c.set(name, value)
		}
	}
}

// inheritHeaders returns the headers of a copy that keeps the metadata of its source.
func inheritHeaders(source, requested map[string]string) map[string]string {
	headers := map[string]string{}
	maps.Copy(headers, source)
	for _, name := range storageHeaders {
		if headers[name] = requested[name]; headers[name] == "" {
			delete(headers, name)
		}
	}
	return headers
}
