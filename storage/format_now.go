//go:build !runnel_next

package storage

// newestVersion is metadata.ProgramVersion, which this package cannot import.
const newestVersion = 7
