package keyring

import (
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/stream"
)

// Ring is the keys of one file. One goroutine may change it while nobody reads.
type Ring struct{ Keys []*Key }

// State tells whether a key may be used.
type State string

// States of a key.
const (
	Enabled  State = "enabled"
	Disabled State = "disabled"
)

// Key is a key of the operator. Its versions are secrets that followed each other.
type Key struct {
	ID       string
	Aliases  []string // without "alias/"
	State    State
	Versions []Version
}

// Version is one secret of a key.
type Version struct {
	Created time.Time
	secret  Secret
}

// check finds a secret that was damaged. It tells nothing of it.
func (v Version) check() [4]byte {
	sum := sha256.Sum256(append([]byte("runnel key "), v.secret[:]...))
	return [4]byte(sum[:])
}

// Find finds a key by id, alias or ARN.
func (r *Ring) Find(name string) (*Key, error) {
	for _, k := range r.Keys {
		if id, alias := parseName(name); k.ID == id || alias != "" && slices.Contains(k.Aliases, alias) {
			return k, nil
		}
	}
	return nil, stream.Errorf(stream.CodeKeyNotFound, "Key %.256q is not in the key ring.", name)
}

// parseName tells which id or alias a name of the API stands for. A ring belongs to
// its cluster: which region and account an ARN names is not looked at.
func parseName(name string) (id, alias string) {
	if parts := strings.SplitN(name, ":", 6); len(parts) == 6 && parts[0] == "arn" && parts[2] == "kms" {
		name = parts[5]
		if id, ok := strings.CutPrefix(name, "key/"); ok {
			return id, ""
		}
	}
	if alias, ok := strings.CutPrefix(name, "alias/"); ok {
		return "", alias
	}
	return name, ""
}

// Errors of changes.
var (
	ErrExists = errors.New("a key with that name already exists in the key ring")
	ErrName   = errors.New("an alias must be 1 to 250 letters, digits and any of / _ -")
)

// Create adds a key with an alias, which may begin with "alias/".
func (r *Ring) Create(alias string, now time.Time) (*Key, error) {
	alias = strings.TrimPrefix(alias, "alias/")
	if !soundAlias(alias) {
		return nil, fmt.Errorf("%q: %w", alias, ErrName)
	}
	if _, err := r.Find("alias/" + alias); err == nil {
		return nil, fmt.Errorf("%q: %w", alias, ErrExists)
	}
	k := &Key{ID: newID(), Aliases: []string{alias}, State: Enabled}
	k.Rotate(now)
	r.Keys = append(r.Keys, k)
	return k, nil
}

// Rotate gives the key a new secret to wrap with. What older ones have wrapped stays
// readable.
func (k *Key) Rotate(now time.Time) {
	v := Version{Created: now.UTC().Truncate(time.Second)}
	_, _ = rand.Read(v.secret[:]) // never fails
	k.Versions = append(k.Versions, v)
}

func newID() string {
	var b [16]byte
	_, _ = rand.Read(b[:]) // never fails
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}

func soundAlias(s string) bool { return len(s) >= 1 && len(s) <= 250 && only(s, "/_-") }

func soundID(s string) bool { return len(s) >= 1 && len(s) <= 64 && only(s, "-") }

func only(s, others string) bool {
	return !strings.ContainsFunc(s, func(c rune) bool {
		return (c < 'a' || c > 'z') && (c < 'A' || c > 'Z') && (c < '0' || c > '9') && !strings.ContainsRune(others, c)
	})
}
