package s3store

import (
	"context"
	"net/http"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
)

// Versioning and default encryption are the only settings that reach the store, and only those of a real
// bucket. The store is then their only record. A setter returns false if the setting has no effect there.

// ifSupported returns nil in place of the error of a store that lacks a call, or rejects a valid setting.
func (b *Bucket) ifSupported(err error) error {
	switch statusOf(err) {
	case http.StatusBadRequest, http.StatusMethodNotAllowed, http.StatusNotImplemented:
		if !isUnavailable(err) {
			return nil
		}
	}
	return b.translate(err)
}

// Versioning returns Enabled, Suspended or "".
func (b *Bucket) Versioning(ctx context.Context) (string, error) {
	if !b.IsReal() {
		return "", nil
	}
	out, err := b.client.GetBucketVersioning(ctx, &s3.GetBucketVersioningInput{Bucket: &b.at.Bucket})
	if err != nil {
		return "", b.ifSupported(err)
	}
	return string(out.Status), nil
}

// SetVersioning sets the status to Enabled or Suspended.
func (b *Bucket) SetVersioning(ctx context.Context, status string) (bool, error) {
	if !b.IsReal() {
		return false, nil
	}
	_, err := b.client.PutBucketVersioning(ctx, &s3.PutBucketVersioningInput{
		Bucket: &b.at.Bucket, VersioningConfiguration: &types.VersioningConfiguration{Status: types.BucketVersioningStatus(status)},
	})
	if err != nil {
		return false, b.ifSupported(err)
	}
	stored, err := b.Versioning(ctx)
	return stored == status, err
}

// Encryption is the default encryption of a bucket. The zero value is none.
type Encryption struct {
	Algorithm string `xml:"Rule>ApplyServerSideEncryptionByDefault>SSEAlgorithm"`
	Key       string `xml:"Rule>ApplyServerSideEncryptionByDefault>KMSMasterKeyID"`
	BucketKey bool   `xml:"Rule>BucketKeyEnabled"`
}

// Encryption returns the default encryption in the store.
func (b *Bucket) Encryption(ctx context.Context) (e Encryption, err error) {
	if !b.IsReal() {
		return e, nil
	}
	out, err := b.client.GetBucketEncryption(ctx, &s3.GetBucketEncryptionInput{Bucket: &b.at.Bucket})
	if isNotFound(err) {
		return e, nil
	} else if err != nil || out.ServerSideEncryptionConfiguration == nil {
		return e, b.ifSupported(err)
	}
	for _, rule := range out.ServerSideEncryptionConfiguration.Rules {
		if d := rule.ApplyServerSideEncryptionByDefault; d != nil {
			e = Encryption{string(d.SSEAlgorithm), aws.ToString(d.KMSMasterKeyID), aws.ToBool(rule.BucketKeyEnabled)}
		}
	}
	return e, nil
}

// SetEncryption sets the default encryption. It first tries e on an object, because a store may accept a
// default that makes every later upload fail.
func (b *Bucket) SetEncryption(ctx context.Context, e Encryption) (bool, error) {
	if !b.IsReal() {
		return false, nil
	}
	if works, err := b.store.Encrypts(ctx, e.Algorithm, e.Key); !works {
		return false, err
	}
	_, err := b.client.PutBucketEncryption(ctx, &s3.PutBucketEncryptionInput{
		Bucket: &b.at.Bucket, ServerSideEncryptionConfiguration: &types.ServerSideEncryptionConfiguration{Rules: []types.ServerSideEncryptionRule{{
			ApplyServerSideEncryptionByDefault: &types.ServerSideEncryptionByDefault{SSEAlgorithm: types.ServerSideEncryption(e.Algorithm), KMSMasterKeyID: optional(e.Key)},
			BucketKeyEnabled:                   &e.BucketKey,
		}}},
	})
	if err != nil {
		return false, b.ifSupported(err)
	}
	stored, err := b.Encryption(ctx)
	return stored.Algorithm == e.Algorithm, err
}

// DeleteEncryption removes the default encryption from the store.
func (b *Bucket) DeleteEncryption(ctx context.Context) error {
	if !b.IsReal() {
		return nil
	}
	_, err := b.client.DeleteBucketEncryption(ctx, &s3.DeleteBucketEncryptionInput{Bucket: &b.at.Bucket})
	if isNotFound(err) {
		return nil
	}
	return b.ifSupported(err)
}

// Encrypts reports whether the store encrypts an object that asks for that algorithm and KMS key.
func (s *Store) Encrypts(ctx context.Context, algorithm, key string) (bool, error) {
	if algorithm == "" {
		return false, nil
	}
	return s.honors(ctx, encryption(algorithm, key))
}
