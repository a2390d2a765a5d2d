//go:build amd64 || arm64

package prefetch

import "unsafe"

// span asks for each line of 64 bytes that holds one of so many from p on.
//
//go:noescape
func span(p unsafe.Pointer, bytes uintptr)
