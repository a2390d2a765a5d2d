package dynamodb

import (
	"cmp"
	"context"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/internal/aws/unkept"
	"github.com/runnel-io/runnel/service/tablesvc/internal/store"
	"github.com/runnel-io/runnel/stream"
)

const (
	encryptionKMS = "KMS"
	maxKeyName    = 2048
)

var encryptionMember = shapes.Optional("SSESpecification", shapes.Structure("SSESpecification",
	shapes.Optional("Enabled", boolean, "an existing table must be empty or encrypted; `false` keeps it encrypted, with the default key"),
	shapes.Optional("SSEType", shapes.Enum("AES256", encryptionKMS), "must be `KMS`"),
	shapes.Optional("KMSMasterKeyId", anyText, "a key of the key ring")), "")

// setEncryption applies the request's SSESpecification.
func (c call) setEncryption(ctx context.Context, t *store.Table) error {
	sse := c.Inner(encryptionMember.Name)
	if sse.Has("Enabled") {
		t.Unkept.KeyName = ""
	}
	switch name := sse.Text("KMSMasterKeyId"); {
	case !sse.Bool("Enabled") && name != "":
		return invalidParameter("KMSMasterKeyId can not be specified if Enabled is false")
	case !sse.Bool("Enabled") && (!sse.Has("Enabled") || t.Encryption == nil):
		return nil
	case !sse.Bool("Enabled"):
		return c.session.Encrypt(ctx, t, "")
	case sse.Has("SSEType") && sse.Text("SSEType") != encryptionKMS:
		return invalidParameter("SSEType %s is not supported", sse.Text("SSEType"))
	case len(name) > maxKeyName:
		return invalidParameter("KMSMasterKeyId must have at most %d bytes", maxKeyName)
	case t.Encryption == nil && !c.session.CanEncrypt():
		t.Unkept.KeyName = cmp.Or(name, store.DefaultKey)
		return c.session.Accept(ctx, unkept.TableEncryption, TableARN(c.Caller.Realm, t.Name))
	default:
		return c.session.Encrypt(ctx, t, cmp.Or(name, store.DefaultKey))
	}
}

// keyARN returns the key that a table's description shows, or "".
func keyARN(realm stream.Realm, t *store.Table) string {
	name := t.Unkept.KeyName
	if t.Encryption != nil {
		name = t.Encryption.KeyName
	}
	if name == "" || awsarn.Is(name) {
		return name
	}
	if !strings.HasPrefix(name, "alias/") {
		name = "key/" + name
	}
	return awsarn.New("kms", realm, name)
}
