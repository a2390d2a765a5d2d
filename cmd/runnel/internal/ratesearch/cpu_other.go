//go:build !unix

package ratesearch

import "time"

// ProcessCPUTime returns 0, because the processor time is not measured on this system.
func ProcessCPUTime() time.Duration { return 0 }
