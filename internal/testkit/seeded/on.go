//go:build seeded

package seeded

import "runtime"

// seedRuntime needs the overlay.
var seedRuntime = runtime.Seed
