package iobuf

import "golang.org/x/sys/unix"

const hugePage = 2 << 20

// mapHuge returns nil if the kernel refuses the mapping.
func mapHuge(size int) (buf []byte, free func()) {
	whole := (size + hugePage - 1) &^ (hugePage - 1)
	// The extra page is only address space, for the alignment. It is never touched.
	mapping, err := unix.Mmap(-1, 0, whole+hugePage, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANONYMOUS)
	if err != nil {
		return nil, nil
	}
	_ = unix.Madvise(mapping, unix.MADV_HUGEPAGE) // small pages work too
	return aligned(mapping, size, hugePage), func() { _ = unix.Munmap(mapping) }
}
