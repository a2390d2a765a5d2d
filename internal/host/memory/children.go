package memory

import "io/fs"

// leastForChildren is what two queries and one function may use at their lowest limits.
const leastForChildren = (2*288 + 128) * mib

// ForChildren returns how much of the container's memory a node leaves for its child processes.
// It reports false if memory is not limited.
func ForChildren(root fs.FS) (bytes int64, limited bool) {
	limit := containerLimit(root)
	return max(0, limit-resident(heapLimit(Plenty))), limit > 0
}

// ForFunctions lowers the memory of functions to their share of ForChildren, because the kernel may kill
// the whole container when it runs out. A function of the default size can always run.
func ForFunctions(root fs.FS, wanted int64, withQueries bool) int64 {
	left, limited := ForChildren(root)
	if !limited {
		return wanted
	}
	if withQueries {
		left /= 2
	}
	return min(wanted, max(left, 128<<20))
}
