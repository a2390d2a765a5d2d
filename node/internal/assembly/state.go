// Package assembly stores the description of a part, and rewrites the part's Raft logs so that it
// continues in the cluster that package parts has planned.
package assembly

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"

	"github.com/runnel-io/runnel/internal/core/parts"
	"github.com/runnel-io/runnel/storage"
)

// stateFile holds stateHeader and a State in JSON. The store adds a checksum.
const (
	stateFile   = "part"
	stateHeader = "runnel part 1\n"
)

// State is what a node has stored about its part. It is zero if the node never was one.
type State struct {
	Part *parts.Part `json:"part"`
	// Pending replaces Part while a part is prepared, so that an interruption does not lose its origin.
	Pending *parts.Part `json:"pending,omitempty"`
	// Plan is stored before it is carried out. It is kept afterwards, for parts that have yet to learn it.
	Plan *parts.Plan `json:"plan,omitempty"`
}

// Load reads the state from a store.
func Load(store *storage.Store) (*State, error) {
	s := &State{}
	b, err := store.ReadFile(stateFile)
	if errors.Is(err, storage.ErrNotFound) {
		return s, nil
	}
	if err != nil {
		return s, err
	}
	body, ok := bytes.CutPrefix(b, []byte(stateHeader))
	if !ok || json.Unmarshal(body, s) != nil {
		return &State{}, fmt.Errorf("%w: file %s has an unrecognized format", storage.ErrCorrupt, stateFile)
	}
	return s, nil
}

// Save replaces the stored state, atomically and durably.
func (s *State) Save(store *storage.Store) error {
	body, err := json.Marshal(s)
	if err != nil {
		return err
	}
	return store.WriteFile(stateFile, append([]byte(stateHeader), body...))
}

// Remove deletes the stored state, if there is one.
func Remove(store *storage.Store) error {
	if err := store.RemoveMark(stateFile); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
