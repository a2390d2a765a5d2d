package appconfig

import "github.com/runnel-io/runnel/internal/lake/warehouses"

// Stacks configures CloudFormation.
type Stacks struct {
	// Warehouses stand for the Redshift clusters of templates. The query service runs scripts on those with a login.
	Warehouses warehouses.List
	// SkipUnsupported marks resources of unsupported types as skipped, instead of rejecting their template.
	SkipUnsupported bool
	// The node copies these from the settings of functions and delivery.
	Runtimes     []string
	LocalBuckets bool
	RealBuckets  bool // see Buckets.Real
}
