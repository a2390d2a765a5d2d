// Package store keeps the definitions and the code of functions in the key-value store. See
// docs/internals/formats/functions.md.
package store

import (
	"cmp"
	"reflect"
	"strings"

	"github.com/runnel-io/runnel/internal/aws/principal"
)

// Function is the definition of an uploaded function, or of one of its versions.
type Function struct {
	Ref
	// ID distinguishes the function from earlier ones of the same name.
	ID string `json:"ID"`
	// RevisionID changes with the code and the configuration, but not with the tags.
	RevisionID string `json:"RevisionID"`
	ModifiedMs int64  `json:"ModifiedMs"`

	Runtime        string            `json:"Runtime"`
	Handler        string            `json:"Handler"`
	Role           string            `json:"Role,omitempty"`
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

	// The remaining fields need format version 6.
	Options
	Releases
	Version     string                  `json:"Version,omitempty"`     // empty for Latest
	Permissions map[string][]Permission `json:"Permissions,omitempty"` // by qualifier
}

// Options are the settings of a version that most functions leave zero.
type Options struct {
	// Bound is the role as which the function acts. It is nil if Role did not exist when it was set.
	Bound   *principal.Principal `json:"Bound,omitempty"`
	Layers  []LayerCode          `json:"Layers,omitempty"`
	Logging Logging              `json:"Logging,omitzero"`

	DeadLetterARN string `json:"DeadLetterARN,omitempty"`
	// DeadLetterOwner has set DeadLetterARN, and sends the messages if Bound is nil.
	DeadLetterOwner *principal.Principal `json:"DeadLetterOwner,omitempty"`

	// These are only reported.
	Tracing   bool `json:"Tracing,omitempty"`
	SnapStart bool `json:"SnapStart,omitempty"`
	VPC       VPC  `json:"VPC,omitzero"`
}

// Logging is Lambda's LoggingConfig.
type Logging struct {
	Group            string `json:"Group,omitempty"` // empty for /aws/lambda/NAME
	JSON             bool   `json:"JSON,omitempty"`
	ApplicationLevel string `json:"ApplicationLevel,omitempty"`
	SystemLevel      string `json:"SystemLevel,omitempty"`
}

// VPC is Lambda's VpcConfig.
type VPC struct {
	Subnets        []string `json:"Subnets,omitempty"`
	SecurityGroups []string `json:"SecurityGroups,omitempty"`
	IPv6           bool     `json:"IPv6,omitempty"`
}

// extended reports whether f has fields that a node before format version 6 would ignore or drop.
func (f *Function) extended() bool {
	return !reflect.ValueOf(f.Options).IsZero() || f.LastVersion > 0 || len(f.Aliases) > 0 || len(f.Permissions) > 0
}

// VersionName returns the number of a published version, or Latest.
func (f *Function) VersionName() string { return cmp.Or(f.Version, Latest) }

// Layer returns one of the function's layers, or nil.
func (f *Function) Layer(ref LayerRef) *LayerCode {
	for i := range f.Layers {
		if f.Layers[i].LayerRef == ref {
			return &f.Layers[i]
		}
	}
	return nil
}

// codes returns the zip files that f uses. f may be nil.
func (f *Function) codes() (all []Code) {
	if f == nil {
		return nil
	}
	for _, layer := range f.Layers {
		all = append(all, layer.Code)
	}
	return append(all, f.Code)
}

// EnvironmentLost reports whether the function was restored from a backup and its environment
// variables have not been set again.
func (f *Function) EnvironmentLost() bool { return f.Environment == nil && len(f.Variables) > 0 }

// LostReason tells the user what to do if EnvironmentLost is true.
func (f *Function) LostReason() string {
	reason := "Function " + f.Name + " was restored from a backup, which omits the values of environment variables. Set " +
		strings.Join(f.Variables, ", ") + " again with UpdateFunctionConfiguration."
	if f.Version != "" {
		reason += " If version " + f.Version + " then stays Inactive, publish a new version and use it instead."
	}
	return reason
}

// Code identifies a stored zip file.
type Code struct {
	ID     string `json:"ID"` // random and never shown, because it also signs download links
	Bytes  int64  `json:"Bytes"`
	SHA256 []byte `json:"SHA256"`
}
