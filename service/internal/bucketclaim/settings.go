package bucketclaim

import (
	"context"
	"strings"

	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/stream"
)

// maxSettingsBytes limits the settings of all buckets of an account, because every node holds them in memory.
const maxSettingsBytes = 2 << 20

// Setting names one configuration of a bucket. The names are a stored format.
type Setting string

// These settings are named like their query parameters in S3. The value is the document that S3 returns.
const (
	Accelerate        Setting = "accelerate"
	AccessPolicy      Setting = "policy"
	CORS              Setting = "cors"
	Encryption        Setting = "encryption"
	Lifecycle         Setting = "lifecycle"
	Logging           Setting = "logging"
	Ownership         Setting = "ownershipControls"
	PublicAccessBlock Setting = "publicAccessBlock"
	RequestPayment    Setting = "requestPayment"
	Versioning        Setting = "versioning"
)

// These settings are not documents.
const (
	// ExpiryCluster is present if Lifecycle deletes anything. It is the ID of the only cluster that may do so.
	ExpiryCluster Setting = "expiryCluster"
	// TransitionMinimum is the header that came with Lifecycle.
	TransitionMinimum Setting = "transitionMinimum"
	// EncryptedUploads is present once an upload has asked for encryption.
	EncryptedUploads Setting = "encryptedUploads"
)

// Settings are part of the claim, so that they appear and disappear atomically with their bucket, and
// so that a node knows a bucket's policy as promptly as it knows access keys.
type Settings map[Setting]string

// DropLifecycle removes the lifecycle rules and what belongs to them.
func (s Settings) DropLifecycle() {
	delete(s, Lifecycle)
	delete(s, ExpiryCluster)
	delete(s, TransitionMinimum)
}

// Bytes returns the size of all values.
func (s Settings) Bytes() (n int) {
	for _, value := range s {
		n += len(value)
	}
	return n
}

// CheckSettingsLimit returns an error if the settings of an account's buckets cannot grow by that many bytes.
func CheckSettingsLimit(ctx context.Context, b *broker.Broker, account string, growth int) error {
	all, err := All(ctx, b)
	total := growth
	for _, c := range all {
		if c.Account == account {
			total += c.Settings.Bytes()
		}
	}
	if total > maxSettingsBytes {
		return stream.Errorf(stream.CodeInvalidArgument,
			"The policies and other settings of the buckets of account %s would exceed %d MiB. Shorten or delete some.", account, maxSettingsBytes>>20)
	}
	return err
}

// Policy returns the policy that applies to the ARN of a bucket or an object, or "". It does not block.
func Policy(b *broker.Broker, arn string) (string, error) {
	bucket, _, _ := strings.Cut(strings.TrimPrefix(arn, awsarn.S3), "/")
	c, err := Local(b, bucket)
	return c.Settings[AccessPolicy], err
}
