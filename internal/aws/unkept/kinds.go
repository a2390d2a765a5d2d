package unkept

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Kind names a promise. The names are values of the flag --accept-unkept, so they never change.
type Kind string

// The kinds. docs/services/stacks/unkept.md lists the settings of each.
const (
	AlarmMetric      Kind = "alarm-metric"
	BucketEncryption Kind = "bucket-encryption"
	BucketLogging    Kind = "bucket-logging"
	BucketVersioning Kind = "bucket-versioning"
	FilterEncryption Kind = "filter-encryption"
	KeyDeletion      Kind = "key-deletion"
	KeyPolicy        Kind = "key-policy"
	KeyRotation      Kind = "key-rotation"
	SecretProperties Kind = "secret-properties"
	TableEncryption  Kind = "table-encryption"
	TableRecovery    Kind = "table-recovery"
)

var kinds = map[Kind]struct{ effect, remedy string }{
	AlarmMetric:      {"its metric is not recorded, so the alarm never has data", "watch a metric that ListMetrics returns"},
	BucketEncryption: {"objects are stored without encryption", "keep the directory or object store of the buckets on encrypted volumes"},
	BucketLogging:    {"no access logs are written", "use --audit-log, which records changes to buckets and objects"},
	BucketVersioning: {"an overwritten or deleted object cannot be recovered", "take snapshots of the directory or object store of the buckets"},
	FilterEncryption: {"the filter patterns are stored without encryption", "keep the data directory on an encrypted volume"},
	KeyDeletion: {
		"deleting the key does not make the data that it encrypts unreadable",
		"delete the resources that use the key, or deny kms:Decrypt to their readers",
	},
	KeyPolicy:   {"the key's policy is not enforced", "restrict the policies of access keys and roles"},
	KeyRotation: {"the key is not rotated automatically", "rotate the key in the key ring yourself"},
	SecretProperties: {
		"a NoEcho or SecureString value is in a property that is stored and backed up without encryption",
		"pass the secret in the environment of a function, a parameter or the password of a destination",
	},
	TableEncryption: {"items are stored without encryption", "start the nodes with --keyring before you create the table"},
	TableRecovery:   {"the table cannot be restored to a point in time", `run "runnel backup" regularly`},
}

// Effect returns what happens instead of the promise, as a clause.
func (k Kind) Effect() string { return kinds[k].effect }

// Remedy returns how an operator can come close to the promise, as an imperative clause.
func (k Kind) Remedy() string { return kinds[k].remedy }

// NeedsConsent reports whether k is a value of the flag. A [Notice] has another kind.
func (k Kind) NeedsConsent() bool {
	_, known := kinds[k]
	return known
}

// Names returns the names of all kinds that need consent, sorted.
func Names() (names []string) {
	for _, k := range slices.Sorted(maps.Keys(kinds)) {
		names = append(names, string(k))
	}
	return names
}

// Parse returns the names in a value of the flag: "all", "none", or kinds separated by commas.
func Parse(text string) (names []string, err error) {
	switch text {
	case "all":
		return Names(), nil
	case "none", "":
		return nil, nil
	}
	for name := range strings.SplitSeq(text, ",") {
		name = strings.TrimSpace(name)
		if !Kind(name).NeedsConsent() {
			return nil, fmt.Errorf("unknown kind %.50q; use all, none, or any of %s", name, strings.Join(Names(), ", "))
		}
		names = append(names, name)
	}
	return names, nil
}
