//go:build planted

package planted

import "os"

var chosen = Bug(os.Getenv("RUNNEL_PLANTED"))

// On tells whether a bug is in the program.
func On(b Bug) bool { return b == chosen }
