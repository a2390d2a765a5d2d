package metadata

import (
	"fmt"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// AccessKey is what a caller signs requests with.
type AccessKey struct {
	ID           string
	Secret       string // never told to anyone, nor taken into backups
	SessionToken string // that has to come with the signature; "" = none
	Account      string
	Disabled     bool
	Policies     []string // JSON
	CreatedMs    int64
	ExpiresMs    int64 // 0 = never
	Note         string
}

// Bounds of an access key.
const (
	maxKeyBytes    = 128
	maxSecretBytes = 4 << 10
	maxKeyPolicies = 10
)

func (k *AccessKey) check() *stream.Error {
	switch {
	case k.ID == "" || len(k.ID) > maxKeyBytes || strings.Trim(k.ID, keyAlphabet) != "":
		return stream.Errorf(stream.CodeInvalidArgument, "an access key ID must be 1 to %d letters, digits and underscores", maxKeyBytes)
	case k.Secret == "" || len(k.Secret) > maxSecretBytes || len(k.SessionToken) > maxSecretBytes || len(k.Note) > maxSecretBytes:
		return stream.Errorf(stream.CodeInvalidArgument, "an access key requires a secret; its secret, token and note are each limited to %d bytes", maxSecretBytes)
	case len(k.Policies) > maxKeyPolicies:
		return stream.Errorf(stream.CodeLimitExceeded, "an access key can have at most %d policies", maxKeyPolicies)
	case slices.ContainsFunc(k.Policies, func(p string) bool { return len(p) > MaxPolicyBytes }):
		return stream.Errorf(stream.CodeInvalidArgument, "a policy is limited to %d bytes", MaxPolicyBytes)
	}
	return nil
}

const keyAlphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_"

func (m *Machine) addKey(c *AddKey) *stream.Error {
	k := c.Key
	if err := k.check(); err != nil {
		return err
	}
	if old, ok := m.keys[k.ID]; ok {
		if old.Secret == k.Secret {
			return nil // done before, and perhaps changed since
		}
		return stream.Errorf(stream.CodeInUse, "Access key %.128q already exists.", k.ID)
	}
	k.CreatedMs = m.sys.timeMs
	m.setKey(&k)
	return nil
}

func (m *Machine) setKey(k *AccessKey) {
	m.keys[k.ID] = k
	m.changedKeys = append(m.changedKeys, k.ID)
	m.batch.Set(key.MetaAccessKey(k.ID), encode(k.fields))
}

// changeKey changes what it names and nothing else: whoever asks may not have heard of
// other changes.
func (m *Machine) changeKey(c *ChangeKey) *stream.Error {
	old, ok := m.keys[c.ID]
	if !ok {
		return stream.Errorf(stream.CodeNotFound, "Access key %.128q not found.", c.ID)
	}
	k := *old
	switch c.Change {
	case EnableKey, DisableKey:
		k.Disabled = c.Change == DisableKey
	case ExpireKey:
		if k.ExpiresMs == 0 || c.AtMs < k.ExpiresMs {
			k.ExpiresMs = max(c.AtMs, 1)
		}
	case DeleteKey:
		delete(m.keys, c.ID)
		m.changedKeys = append(m.changedKeys, c.ID)
		m.batch.Delete(key.MetaAccessKey(c.ID))
		return nil
	default:
		return stream.Errorf(stream.CodeInvalidArgument, "unknown access key change %d", c.Change)
	}
	m.setKey(&k)
	return nil
}

// fields omits the ID, which is in the key of the row.
func (k *AccessKey) fields(f *codec) {
	f.String(&k.Secret)
	f.String(&k.SessionToken)
	f.String(&k.Account)
	f.Bool(&k.Disabled)
	f.Strings(&k.Policies)
	f.Time(&k.CreatedMs)
	f.Time(&k.ExpiresMs)
	f.String(&k.Note)
}

func decodeAccessKey(id string, b []byte) (*AccessKey, error) {
	k := &AccessKey{ID: id}
	return k, decode(b, fmt.Sprintf("metadata row of access key %q", id), k.fields)
}

func (m *Machine) restoreKeys(r storage.Reader) error {
	lo, hi := key.MetaAccessKeyBounds()
	return scan(r, lo, hi, func(k, v []byte) error {
		id, err := key.ParseMetaAccessKey(k)
		if err != nil {
			return err
		}
		m.keys[id], err = decodeAccessKey(id, v)
		return err
	})
}

// AccessKey finds an access key.
func (m *Machine) AccessKey(id string) (*AccessKey, bool) {
	k, ok := m.view.keys.Load(id)
	if !ok {
		return nil, false
	}
	return k.(*AccessKey), true
}

// AccessKeys are all access keys, by id.
func (m *Machine) AccessKeys() []*AccessKey {
	var all []*AccessKey
	m.view.keys.Range(func(_, k any) bool {
		all = append(all, k.(*AccessKey))
		return true
	})
	slices.SortFunc(all, func(a, b *AccessKey) int { return strings.Compare(a.ID, b.ID) })
	return all
}

func (m *Machine) publishKeys() {
	for _, id := range m.changedKeys {
		if k, ok := m.keys[id]; ok {
			m.view.keys.Store(id, k)
		} else {
			m.view.keys.Delete(id)
		}
	}
	m.changedKeys = m.changedKeys[:0]
}
