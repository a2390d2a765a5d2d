//go:build !linux

package host

import (
	"errors"
	"os"
	"time"
)

var errLinuxOnly = errors.New("the benchmark needs Linux")

func Evict(string) error { return errLinuxOnly }

func FreeBytes(string) (int64, error) { return 0, errLinuxOnly }

func Datasync(*os.File) error { return errLinuxOnly }

func threadTime() (time.Duration, error) { return 0, errLinuxOnly }

func TimeOf(int) (time.Duration, error) { return 0, errLinuxOnly }
