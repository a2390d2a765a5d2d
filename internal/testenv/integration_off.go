//go:build !integration

package testenv

// Integration reports whether the build has the integration tag.
const Integration = false
