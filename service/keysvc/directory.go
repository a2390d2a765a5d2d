package keysvc

import (
	"context"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/internal/core/keyname"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/internal/resource"
	"github.com/runnel-io/runnel/stream"
)

const (
	partition     = "kms"
	aliasPrefix   = "alias/"
	managedPrefix = "alias/aws/"
)

// key is stored as JSON; see docs/internals/formats/kms.md.
type key struct {
	Realm        stream.Realm      `json:"realm"`
	ID           string            `json:"id"`
	RingKey      string            `json:"ringKey"` // ID of the key in the ring
	CreatedMs    int64             `json:"createdMs"`
	DeletionMs   int64             `json:"deletionMs,omitempty"`
	Description  string            `json:"description,omitempty"`
	Policy       string            `json:"policy,omitempty"`
	RotationDays int64             `json:"rotationDays,omitempty"`
	Tags         map[string]string `json:"tags,omitempty"`
}

func (k *key) arn() string { return arnOf(k.Realm, k.ID) }

// managed reports whether k describes a key of the ring itself, which is not stored and cannot be changed.
func (k *key) managed() bool { return k.ID == k.RingKey }

func (k *key) checkUsable() error {
	if k.DeletionMs != 0 { // Terraform matches this text
		return stream.Errorf(stream.CodeKeyInvalidState, "%s is pending deletion.", k.arn())
	}
	return nil
}

// alias is stored as JSON.
type alias struct {
	Name      string `json:"name"`   // with "alias/"
	Target    string `json:"target"` // ID of a stored key, or of a key in the ring
	CreatedMs int64  `json:"createdMs"`
	UpdatedMs int64  `json:"updatedMs"`
}

// split returns the realm of a key's name, and the name as an ID or as "alias/NAME".
func split(realm stream.Realm, name string) (stream.Realm, string) {
	if of, rest, ok := awsarn.Parse(name, "kms", ""); ok {
		return of, strings.TrimPrefix(rest, "key/")
	}
	return realm, name
}

func arnOf(realm stream.Realm, name string) string {
	if !strings.HasPrefix(name, aliasPrefix) {
		name = "key/" + name
	}
	return awsarn.New("kms", realm, name)
}

func notFound(realm stream.Realm, name string) error {
	return errorf(codeNotFound, "%.400s does not exist.", arnOf(realm, name))
}

func isNotFound(err error) bool { return err != nil && awsapi.ErrorOf(err).Code == codeNotFound }

func exists(realm stream.Realm, name string) error {
	return errorf("AlreadyExistsException", "%s already exists.", arnOf(realm, name))
}

// directory finds keys by name. It keeps nothing in memory.
type directory struct {
	env     *service.Env
	keys    resource.Collection[key]
	aliases resource.Collection[alias]
}

func newDirectory(env *service.Env) directory {
	return directory{
		env: env,
		keys: resource.New(env, resource.Definition[key]{
			Partition: partition, Kind: "key", Noun: "Key", NotFound: notFound, Quota: resource.Quota{Limit: 10_000},
			Layout: resource.Layout[key]{Unique: true},
		}),
		aliases: resource.New(env, resource.Definition[alias]{
			Partition: partition, Kind: "alias", Noun: "Alias", NotFound: notFound, Exists: exists, Quota: resource.Quota{Limit: 1000},
		}),
	}
}

// inRing describes the ring's key with an ID or alias. It generates a data key and drops it, because
// keyring.KMS has no other way to find a key.
func (d directory) inRing(ctx context.Context, realm stream.Realm, name string) (*key, error) {
	if awsarn.Is(name) { // it could resolve to a stored key
		return nil, notFound(realm, name)
	}
	probe, err := d.env.Keys.Generate(keyname.With(ctx, keyname.Scope{}), name, "probe")
	if stream.CodeOf(err) == stream.CodeKeyNotFound {
		return nil, notFound(realm, name)
	} else if err != nil {
		return nil, err
	}
	id := keyring.WrappedBy(probe.Ref().Wrapped)
	if id == "" {
		return nil, errorf(codeUnsupported, "KMS names need a key ring, but this node has another key provider.")
	}
	return &key{Realm: realm, ID: id, RingKey: id, Description: "A key in the cluster's key ring"}, nil
}

// stored returns the key that a stored ID or alias names.
func (d directory) stored(ctx context.Context, realm stream.Realm, name string) (*key, error) {
	if !strings.HasPrefix(name, aliasPrefix) {
		return d.keys.Get(ctx, realm, name)
	}
	a, err := d.aliases.Get(ctx, realm, name)
	if err != nil {
		return nil, err
	}
	return d.find(ctx, realm, a.Target)
}

// find returns the key that an ID, alias or ARN names. The ring's own names take precedence.
func (d directory) find(ctx context.Context, realm stream.Realm, name string) (*key, error) {
	of, name := split(realm, name)
	if of != realm {
		return nil, errorf(codeNotFound, "%.400s is not in the caller's account and region.", arnOf(of, name))
	}
	k, err := d.inRing(ctx, realm, name)
	if isNotFound(err) {
		return d.stored(ctx, realm, name)
	}
	return k, err
}

// KeyARN returns the ARN of the key that an ID, alias or ARN names in a realm. managed reports whether
// that is a key of the ring itself.
func KeyARN(ctx context.Context, env *service.Env, realm stream.Realm, name string) (arn string, managed bool, err error) {
	k, err := newDirectory(env).find(ctx, realm, name)
	if isNotFound(err) {
		return "", false, stream.Errorf(stream.CodeKeyNotFound, "%s", awsapi.ErrorOf(err).Message)
	} else if err != nil {
		return "", false, err
	}
	return k.arn(), k.managed(), nil
}
