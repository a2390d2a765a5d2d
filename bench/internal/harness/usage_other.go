//go:build !linux

package harness

import (
	"errors"
	"os"
	"time"
)

var errLinuxOnly = errors.New("the benchmarks need Linux")

// WriteSynced needs Linux.
func WriteSynced(*os.File, []byte) error { return errLinuxOnly }

// WriteBack needs Linux.
func WriteBack(string) error { return errLinuxOnly }

func evictFile(string) error { return errLinuxOnly }

func cpuTime(int) (time.Duration, error) { return 0, errLinuxOnly }
