// Package store keeps the definitions and the code of functions in the key-value store. See
// docs/format/functions.md.
package store

import "strings"

// Function is the definition of an uploaded function.
type Function struct {
	Ref
	// ID distinguishes the function from earlier ones of the same name.
	ID string `json:"ID"`
	// RevisionID changes with the code and the configuration, but not with the tags.
	RevisionID string `json:"RevisionID"`
	ModifiedMs int64  `json:"ModifiedMs"`

	Runtime        string            `json:"Runtime"`
	Handler        string            `json:"Handler"`
	Role           string            `json:"Role,omitempty"` // only reported
	Description    string            `json:"Description,omitempty"`
	Architecture   string            `json:"Architecture"` // only reported
	TimeoutSeconds int               `json:"TimeoutSeconds"`
	MemoryMiB      int               `json:"MemoryMiB"`
	ScratchMiB     int               `json:"ScratchMiB"`
	Code           Code              `json:"Code"`
	Tags           map[string]string `json:"Tags,omitempty"`
	// Concurrency, if set, limits the concurrent invocations on each node.
	Concurrency *int `json:"Concurrency,omitempty"`

	// Environment is stored in an item of its own, whose value backups omit. It is nil if it is empty or lost.
	Environment map[string]string `json:"-"`
	// Variables are the sorted names in Environment. Store sets them.
	Variables []string `json:"Variables,omitempty"`
}

// EnvironmentLost reports whether the function was restored from a backup and its environment
// variables have not been set again.
func (f *Function) EnvironmentLost() bool { return f.Environment == nil && len(f.Variables) > 0 }

// LostReason tells the user what to do if EnvironmentLost is true.
func (f *Function) LostReason() string {
	return "Function " + f.Name + " was restored from a backup, which omits the values of environment variables. Set " +
		strings.Join(f.Variables, ", ") + " again with UpdateFunctionConfiguration."
}

// Code identifies a stored zip file.
type Code struct {
	ID     string `json:"ID"` // random and never shown, because it also signs download links
	Bytes  int64  `json:"Bytes"`
	SHA256 []byte `json:"SHA256"`
}
