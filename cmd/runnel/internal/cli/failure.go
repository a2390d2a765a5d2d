// Package cli holds what all commands share: settings, checks of arguments, output formats and exit
// codes. A command that needs no node passes its settings to [Bind]; package remote has the same for
// the others. A command returns its error, and main passes that to [Report].
package cli

import (
	"fmt"
)

// The exit codes, as docs/start/command-line.md lists them.
const (
	ExitOK          = 0
	ExitFailed      = 1 // what no other code says
	ExitUsage       = 2 // wrong arguments, flags or configuration
	ExitUnavailable = 3 // no node answers, or it cannot serve now
	ExitLocked      = 4 // the data directory is in use
	ExitDiskFull    = 5 // the log could not be written: no space
	ExitSync        = 6 // the log could not be synced
	ExitCorrupt     = 7 // stored data is damaged
	ExitPartial     = 8 // put: some lines were not stored
	ExitNotFound    = 9 // no such stream or shard
	ExitInUse       = 10
	ExitThreshold   = 11 // bench: a threshold was not met
	ExitInterrupted = 130
)

// Failure is an error whose exit code and advice are known where it is made.
type Failure struct {
	Code int
	Err  error
	Hint string // what to do next, may be ""
}

func (f *Failure) Error() string { return f.Err.Error() }

func (f *Failure) Unwrap() error { return f.Err }

// Usage returns an error for wrong arguments or flags.
func Usage(format string, args ...any) error {
	return &Failure{Code: ExitUsage, Err: fmt.Errorf(format, args...)}
}
