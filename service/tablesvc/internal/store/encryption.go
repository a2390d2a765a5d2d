package store

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"strings"

	"github.com/runnel-io/runnel/internal/aws/envelope"
	"github.com/runnel-io/runnel/internal/core/keyname"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/tablesvc/internal/attr"
	"github.com/runnel-io/runnel/stream"
)

// DefaultKey is the key of a table that names none. If the key ring lacks it, the default key of
// streams stands in.
const DefaultKey = "alias/aws/dynamodb"

const (
	// keyPurpose keeps the data key of a table from being unwrapped as that of a stream.
	keyPurpose = "table"
	// blindedBytes makes a collision between two keys of a table as unlikely as between two UUIDs.
	blindedBytes = 16
	// secretBytes covers the secret of the rows, followed by that of the keys.
	secretBytes = 2 * envelope.SecretBytes
)

// Encryption is how a table is encrypted. The JSON names are part of the stored format.
type Encryption struct {
	// KeyName is the key as the user named it. It is empty once the user has turned the setting off:
	// as in DynamoDB, the table then stays encrypted, with the default key.
	KeyName string       `json:"keyName,omitempty"`
	DataKey envelope.Ref `json:"dataKey"`
	// Secret is the table's secret, encrypted with DataKey. It never changes, so a change of the key
	// rewrites no row.
	Secret []byte `json:"secret"`
}

// secrets is an Encryption in the clear.
type secrets struct {
	key   *envelope.Key // seals change records, which may outlive the table
	plain []byte
	rows  envelope.Cipher
}

// appendBlinded appends to prefix a value that stands for a hash key, and reveals only whether
// two rows with that prefix have the same one.
func (s *secrets) appendBlinded(prefix, hashKey []byte) []byte {
	mac := hmac.New(sha256.New, s.plain[envelope.SecretBytes:])
	mac.Write(prefix)
	mac.Write(hashKey)
	return mac.Sum(prefix)[:len(prefix)+blindedBytes]
}

// keyed returns the token in the form in which it may be stored. A plain digest would let a reader of
// the disk test guesses of the items, so it is keyed with the secret of each encrypted table.
func (token Token) keyed(writes []*Write) Token {
	for _, w := range writes {
		if w.Table.Encryption != nil {
			token.Digest = w.Table.secrets.appendBlinded([]byte{spaceTemporary}, token.Digest)[1:]
		}
	}
	return token
}

// unlock returns a definition with which rows can be read and written. It must not outlive the
// request, because the key may be disabled.
func (s *Session) unlock(ctx context.Context, t *Table) (*Table, error) {
	if t.Encryption == nil {
		return t, nil
	}
	keys := s.store.cfg.Keys
	key, err := keys.Get(ctx, t.Encryption.DataKey)
	if err != nil {
		return nil, keyError(t, err)
	}
	plain, err := keys.Open(ctx, t.Encryption.Secret, nil)
	if err == nil && len(plain) != secretBytes {
		err = envelope.ErrInvalid
	}
	if err != nil {
		return nil, keyError(t, err)
	}
	rows, err := envelope.NewCipher([envelope.SecretBytes]byte(plain))
	unlocked := *t
	unlocked.secrets = &secrets{key: key, plain: plain, rows: rows}
	return &unlocked, err
}

// keyError returns a permanent error of the key ring as a validation error, as DynamoDB does.
func keyError(t *Table, err error) error {
	e, ok := errors.AsType[*stream.Error](err)
	switch {
	case !ok || e.Code == stream.CodeCorrupt || e.Code == stream.CodeInternal:
		return err
	case e.Retryable():
		return stream.Errorf(stream.CodeUnavailable, "The encryption key of table %s is unavailable: %s", t.Name, e.Message)
	case e.Code == stream.CodeKeyDisabled:
		return attr.Invalidf("KMS key disabled error: table %s cannot use its encryption key: %s", t.Name, e.Message)
	}
	return attr.Invalidf("KMS validation error: table %s cannot use its encryption key: %s", t.Name, e.Message)
}

// Encrypt makes the key with that ID, alias or ARN the key of a definition that is about to be
// stored. An empty name is explained at Encryption.KeyName.
func (s *Session) Encrypt(ctx context.Context, t *Table, keyName string) error {
	secret := make([]byte, secretBytes)
	_, _ = rand.Read(secret) // never fails
	if t.Encryption != nil {
		unlocked, err := s.unlock(ctx, t)
		if err != nil {
			return err
		}
		secret = unlocked.secrets.plain
	}
	keys, name := s.store.cfg.Keys, cmp.Or(keyName, DefaultKey)
	key, err := keys.Generate(keyname.With(ctx, keyname.Scope{Realm: s.Realm}), name, keyPurpose)
	if stream.CodeOf(err) == stream.CodeKeyNotFound && strings.HasSuffix(":"+name, ":"+DefaultKey) {
		key, err = keys.Generate(ctx, keyring.DefaultAlias, keyPurpose)
	}
	if err != nil {
		return keyError(t, err)
	}
	t.Encryption = &Encryption{KeyName: keyName, DataKey: key.Ref(), Secret: key.Seal(secret, nil)}
	return nil
}

// requireEmpty returns the condition that a table stays empty. Encryption changes the keys of all
// rows, so it can begin only then.
func (s *Session) requireEmpty(ctx context.Context, t *Table) ([]kv.Condition, error) {
	count, err := s.kv.Get(ctx, s.partition, t.part(nil, partCount))
	if err == nil && count.Counter() != 0 {
		err = attr.Invalidf("Table %s has unencrypted items, and Runnel can start to encrypt only an empty table. "+
			"Create a table with SSESpecification, and copy the items to it.", t.Name)
	}
	return []kv.Condition{unchanged(count)}, err
}
