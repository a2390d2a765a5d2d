//go:build !linux

package delay

import (
	"errors"
	"os/exec"
	"time"
)

func newSleeper() (sleep func(time.Duration), closeTimer func()) { return time.Sleep, func() {} }

func (d *Disk) start(*exec.Cmd) error { return errors.New("delaying syncs requires Linux") }
