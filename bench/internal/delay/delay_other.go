//go:build !linux

package delay

import (
	"errors"
	"os"
	"os/exec"
	"time"
)

func newSleeper() (sleep func(time.Duration), closeTimer func()) { return time.Sleep, func() {} }

func startUrgent(cmd *exec.Cmd) error { return cmd.Start() }

var errNoSeccomp = errors.New("delaying syncs requires Linux")

func startFiltered(*exec.Cmd) (*os.File, error) { return nil, errNoSeccomp }

func delaySyncs(uintptr, time.Duration, *meter) error { return errNoSeccomp }
