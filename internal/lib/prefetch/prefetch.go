// Package prefetch tells the processor which memory will be needed soon. With thousands of shards hardly
// one is in its cache, and to wait for them one by one would be most of what a record costs.
//
// A call is a hint and no access: it changes nothing, does not wait, can not fail and is in no race,
// whatever it is given. On processors other than amd64 and arm64 it does nothing.
package prefetch

import "unsafe"

// Value asks for what p points to. It may be nil.
func Value[T any](p *T) { span(unsafe.Pointer(p), unsafe.Sizeof(*p)) }

// Line asks for the beginning of what p points to. It may be nil.
func Line[T any](p *T) { span(unsafe.Pointer(p), 1) }

// Slice asks for the elements of s.
func Slice[T any](s []T) {
	if len(s) > 0 {
		span(unsafe.Pointer(&s[0]), uintptr(len(s))*unsafe.Sizeof(s[0]))
	}
}

// String asks for the bytes of s.
func String(s string) { Slice(unsafe.Slice(unsafe.StringData(s), len(s))) }
