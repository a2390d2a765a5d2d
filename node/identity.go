package node

import (
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/runnel-io/runnel/internal/core/damage"
	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/node/internal/assembly"
	"github.com/runnel-io/runnel/storage"
)

// identityFile holds "runnel node 1\n", the node's id and a line feed. The store
// adds a checksum.
const (
	identityFile   = "identity"
	identityHeader = "runnel node 1\n"
)

// identity is the node's id: random, made with its data directory and changed only
// by SettlePart, so that an empty directory is always a new member.
func identity(store *storage.Store) (string, error) {
	id, err := readIdentity(store)
	if errors.Is(err, storage.ErrNotFound) {
		return found(store)
	}
	return id, err
}

func readIdentity(store *storage.Store) (string, error) {
	b, err := store.ReadFile(identityFile)
	if err != nil {
		return "", fmt.Errorf("read the node's identity: %w", err)
	}
	id, ok := strings.CutPrefix(string(b), identityHeader)
	id = strings.TrimSuffix(id, "\n")
	if raw, err := hex.DecodeString(id); !ok || err != nil || len(raw) != 8 {
		return "", fmt.Errorf("read the node's identity: %w: file %s has an unrecognized format", storage.ErrCorrupt, identityFile)
	}
	return id, nil
}

// Settle makes the store that of the founder of a cluster and returns the node's
// id: for data that come from elsewhere, or a cluster that goes on with this node.
func Settle(store *storage.Store, cluster [16]byte) (id string, err error) {
	if id, err = identity(store); err != nil {
		return "", err
	}
	if err := errors.Join(forgetPeers(store), assembly.Remove(store)); err != nil {
		return "", err
	}
	m := membership{cluster: hex.EncodeToString(cluster[:]), founder: true, pledged: id}
	return id, m.keep(store)
}

// forgetPeers removes the file that names the other nodes of a former cluster.
func forgetPeers(store *storage.Store) error {
	if err := store.RemoveMark(damage.RosterFile); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// found gives a new data directory its identity. A directory that holds rows
// and has none has lost a file.
func found(store *storage.Store) (string, error) {
	it, err := store.NewIter(nil, nil)
	if err != nil {
		return "", err
	}
	used := it.First()
	if err := errors.Join(it.Error(), it.Close()); err != nil {
		return "", fmt.Errorf("check for existing data: %w", err)
	}
	if used {
		return "", fmt.Errorf("%w: the data directory contains data, but its file %s is missing", storage.ErrCorrupt, identityFile)
	}
	return newIdentity(store)
}

func newIdentity(store *storage.Store) (string, error) {
	var raw [8]byte
	rand.Read(raw[:])
	id := hex.EncodeToString(raw[:])
	store.Pass(fault.IdentityBegun, 0)
	if err := store.WriteFile(identityFile, []byte(identityHeader+id+"\n")); err != nil {
		return "", fmt.Errorf("write the node's identity: %w", err)
	}
	store.Pass(fault.IdentityKept, 0)
	return id, nil
}
