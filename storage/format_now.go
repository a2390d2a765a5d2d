//go:build !runnel_next

package storage

// newestFormat is the newest of Pebble's formats that this program uses.
const newestFormat = repairFormat
