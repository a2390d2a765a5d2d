package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"
)

// usage is what processes have taken of the machine since they began.
type usage struct {
	cpu     time.Duration
	written int64 // bytes to the disk, in whole pages

	entries, logged int64 // of Runnel's logs: how many, and their bytes
}

// usage is that of all processes together.
func (s *servers) usage() (all usage, err error) {
	for _, p := range s.processes {
		u, err := usageOf(p.pid())
		if err != nil {
			return usage{}, err
		}
		all.cpu += u.cpu
		all.written += u.written
	}
	return all, nil
}

const ticksPerSecond = 100 // of /proc/PID/stat

func usageOf(pid int) (usage, error) {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return usage{}, err
	}
	_, rest, _ := strings.Cut(string(stat), ") ") // the name before it may hold anything
	fields := strings.Fields(rest)
	if len(fields) < 13 {
		return usage{}, fmt.Errorf("/proc/%d/stat has an unknown format", pid)
	}
	var ticks int64
	for _, f := range fields[11:13] { // in user and in kernel mode
		v, err := strconv.ParseInt(f, 10, 64)
		if err != nil {
			return usage{}, err
		}
		ticks += v
	}
	written, err := named(fmt.Sprintf("/proc/%d/io", pid), "write_bytes")
	return usage{cpu: time.Duration(ticks) * time.Second / ticksPerSecond, written: written}, err
}

// named reads a number from a file of lines like "name: 123 kB".
func named(path, name string) (int64, error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return 0, err
	}
	for line := range bytes.Lines(b) {
		if rest, ok := bytes.CutPrefix(line, []byte(name+":")); ok {
			return strconv.ParseInt(strings.Fields(string(rest) + " 0")[0], 10, 64)
		}
	}
	return 0, fmt.Errorf("%s has no field %s", path, name)
}

const (
	quietFor      = 500 * time.Millisecond
	quietBytes    = 256 << 10
	quietPatience = 20 * time.Second
)

// settle waits until the servers write nothing more, so that nobody else has to bear
// what they left to do.
func (s *servers) settle(ctx context.Context) error {
	before, err := s.usage()
	for begun := time.Now(); err == nil && time.Since(begun) < quietPatience; {
		if err := pause(ctx, quietFor); err != nil {
			return err
		}
		var now usage
		now, err = s.usage()
		if now.written-before.written < quietBytes {
			break
		}
		before = now
	}
	return err
}

// account is the usage with what only the servers themselves can tell.
func (s *servers) account(ctx context.Context) (usage, error) {
	u, err := s.usage()
	if err == nil && s.tell != nil {
		err = s.tell(ctx, &u)
	}
	return u, err
}
