//go:build runnel_next

package storage

// newestVersion is that of a program that stands for the next version in tests.
const newestVersion = 8
