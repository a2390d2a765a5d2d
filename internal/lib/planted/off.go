//go:build !planted

package planted

// On tells whether a bug is in the program: it never is.
func On(Bug) bool { return false }
