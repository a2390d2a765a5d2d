//go:build !linux

package values

func readNoWait(uintptr, []byte, int64) (done, supported bool) { return false, false }
