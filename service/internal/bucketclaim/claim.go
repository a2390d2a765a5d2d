// Package bucketclaim stores the owner and the definition of each bucket in one metadata document.
// Delivery and the S3 API both use that document, so they cannot disagree about an owner.
// docs/internals/formats/buckets.md describes it.
package bucketclaim

import (
	"bytes"
	"context"
	"encoding/json"
	"maps"
	"strings"

	"github.com/runnel-io/runnel/auth/recent"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/service/internal/formatgate"
	"github.com/runnel-io/runnel/stream"
)

const (
	prefix     = "delivery/bucket/"
	version    = 1
	perAccount = 1000
	// versionWithSettings keeps an older node from ignoring a policy.
	versionWithSettings = 2
)

// Claim is what the cluster knows about a bucket. The zero value means that nobody has claimed it.
type Claim struct {
	Account   string            `json:"account"`
	CreatedMs int64             `json:"createdMs,omitempty"` // 0 if only delivery or an operator has claimed the bucket
	Region    string            `json:"region,omitempty"`
	Tags      map[string]string `json:"tags,omitempty"`
	Settings  Settings          `json:"settings,omitempty"` // only from format version 6 on
	// Store is the place in an object store where the bucket is served, or "". It needs format version 7.
	Store string `json:"store,omitempty"`

	revision uint32 // of the document that was read
}

// Created reports whether the bucket exists even without a directory. Such a claim never lapses.
func (c Claim) Created() bool { return c.CreatedMs != 0 }

// TakeOver gives a free or lapsed claim to an account. Nothing that another account stored is kept.
func (c *Claim) TakeOver(account string) {
	if c.Account != account {
		*c = Claim{Account: account, revision: c.revision}
	}
}

type stored struct {
	Version int `json:"version"`
	Claim
}

// documentName folds the name, because some file systems ignore case.
func documentName(bucket string) string { return prefix + strings.ToLower(bucket) }

func decode(doc *broker.Document) (Claim, error) {
	if doc == nil {
		return Claim{}, nil
	}
	var s stored
	if err := json.Unmarshal(doc.Value, &s); err != nil || s.Version != version && s.Version != versionWithSettings {
		return Claim{}, stream.Errorf(stream.CodeAccessDenied,
			"The owner of bucket %s is stored in a format that this node cannot read. Upgrade the node.", strings.TrimPrefix(doc.Name, prefix))
	}
	s.revision = doc.Version
	return s.Claim, nil
}

// decoded saves decoding a policy for every object that is authorized. Documents are immutable.
var decoded = recent.Map[*broker.Document, Claim]{Size: 64}

// decodeShared returns a claim whose maps must not be modified.
func decodeShared(doc *broker.Document) (Claim, error) {
	if c, ok := decoded.Get(doc); ok {
		return c, nil
	}
	c, err := decode(doc)
	if err == nil {
		decoded.Put(doc, c)
	}
	return c, err
}

// Get returns the current claim on a bucket.
func Get(ctx context.Context, b *broker.Broker, bucket string) (Claim, error) {
	doc, err := b.Document(ctx, documentName(bucket))
	if err != nil {
		return Claim{}, err
	}
	c, err := decodeShared(doc)
	c.Tags, c.Settings = maps.Clone(c.Tags), maps.Clone(c.Settings)
	return c, err
}

// Local returns the claim as this node last saw it. It does not block. The claim's maps must not be modified.
func Local(b *broker.Broker, bucket string) (Claim, error) {
	return decodeShared(b.LocalDocument(documentName(bucket)))
}

// All returns the claims by bucket name in lower case. An unreadable claim has no Account.
func All(ctx context.Context, b *broker.Broker) (map[string]Claim, error) {
	docs, err := b.Documents(ctx, prefix)
	all := make(map[string]Claim, len(docs))
	for _, doc := range docs {
		all[strings.TrimPrefix(doc.Name, prefix)], _ = decode(doc)
	}
	return all, err
}

// Set stores c, a modified result of Get. It fails with stream.CodeFenced if the claim has changed since.
func Set(ctx context.Context, b *broker.Broker, bucket string, c Claim) error {
	s := stored{version, c}
	if len(c.Settings) > 0 {
		if err := formatgate.Require(ctx, b.Cluster(), "a bucket with settings"); err != nil {
			return err
		}
		s.Version = versionWithSettings
	}
	var value bytes.Buffer
	encoder := json.NewEncoder(&value)
	encoder.SetEscapeHTML(false) // escapes would double the size of XML
	if err := encoder.Encode(s); err != nil {
		return err
	}
	return b.SetDocument(ctx, documentName(bucket), c.revision, bytes.TrimSpace(value.Bytes()))
}

// Delete removes c, a result of Get. It fails with stream.CodeFenced if the claim has changed since.
func Delete(ctx context.Context, b *broker.Broker, bucket string, c Claim) error {
	if c.revision == 0 {
		return nil
	}
	return b.SetDocument(ctx, documentName(bucket), c.revision, nil)
}

// CheckLimit returns an error with stream.CodeLimitExceeded if an account cannot claim another bucket.
func CheckLimit(ctx context.Context, b *broker.Broker, account string) error {
	all, err := All(ctx, b)
	claims := 0
	for _, c := range all {
		if c.Account == account {
			claims++
		}
	}
	if claims >= perAccount {
		return stream.Errorf(stream.CodeLimitExceeded, "Account %s already owns %d buckets, which is the limit. Use or delete one of those.", account, perAccount)
	}
	return err
}
