//go:build !linux

package processes

import "syscall"

// dieWithParent does nothing, because only Linux has a parent death signal.
func dieWithParent() *syscall.SysProcAttr { return nil }
