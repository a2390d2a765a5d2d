// Package paused defines the metadata document that lists the paused delivery streams and
// channels. docs/internals/formats/delivery-documents.md describes its format.
package paused

import (
	"encoding/json"
	"fmt"
	"slices"
)

// Document is the name of the metadata document.
const Document = "delivery/paused"

const formatVersion = 1

// Cause says why a delivery stream is paused.
type Cause int

// The causes of a pause.
const (
	None      Cause = iota // the delivery stream is not paused
	ByRequest              // a user paused it
	ByRestore              // it was restored from a backup, and the original may still deliver
)

// Set maps the IDs of paused delivery streams to the cause. IDs are never reused, so a new
// delivery stream does not inherit the pause of a deleted one with the same name.
type Set map[uint64]Cause

type stored struct {
	Version   int      `json:"version"`
	ByRequest []uint64 `json:"byRequest,omitempty"`
	ByRestore []uint64 `json:"byRestore,omitempty"`
}

// Decode reads the value of the document. An empty value is an empty set.
func Decode(value []byte) (Set, error) {
	set := Set{}
	if len(value) == 0 {
		return set, nil
	}
	var s stored
	if err := json.Unmarshal(value, &s); err != nil {
		return nil, fmt.Errorf("decode the list of paused delivery streams: %w", err)
	}
	if s.Version != formatVersion {
		return nil, fmt.Errorf("the list of paused delivery streams has format version %d; upgrade this node", s.Version)
	}
	for _, id := range s.ByRequest {
		set[id] = ByRequest
	}
	for _, id := range s.ByRestore {
		set[id] = ByRestore
	}
	return set, nil
}

// Encode returns the value of the document. It is empty if nothing is paused, which removes the
// document.
func (set Set) Encode() ([]byte, error) {
	s := stored{Version: formatVersion}
	for id, cause := range set {
		switch cause {
		case ByRequest:
			s.ByRequest = append(s.ByRequest, id)
		case ByRestore:
			s.ByRestore = append(s.ByRestore, id)
		}
	}
	if len(s.ByRequest)+len(s.ByRestore) == 0 {
		return nil, nil
	}
	slices.Sort(s.ByRequest)
	slices.Sort(s.ByRestore)
	return json.Marshal(s)
}
