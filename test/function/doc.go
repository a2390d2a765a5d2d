// Package function kills and measures real nodes that run event source mappings. It needs python3 and
// the build tag faults.
package function
