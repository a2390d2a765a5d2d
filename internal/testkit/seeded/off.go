//go:build !seeded

package seeded

// seedRuntime is nil: Go's own runtime takes no seed.
var seedRuntime func(seed uint64)
