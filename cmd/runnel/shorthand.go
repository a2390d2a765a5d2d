package main

import (
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
)

// Short names for the parts of package cli that most commands use.

const (
	exitOK          = cli.ExitOK
	exitFailed      = cli.ExitFailed
	exitUsage       = cli.ExitUsage
	exitUnavailable = cli.ExitUnavailable
	exitLocked      = cli.ExitLocked
	exitDiskFull    = cli.ExitDiskFull
	exitSync        = cli.ExitSync
	exitCorrupt     = cli.ExitCorrupt
	exitPartial     = cli.ExitPartial
	exitNotFound    = cli.ExitNotFound
	exitInUse       = cli.ExitInUse
	exitInterrupted = cli.ExitInterrupted
)

type failure = cli.Failure

var (
	anyText   = cli.AnyText
	dash      = cli.Dash
	groupName = cli.GroupName
	home      = cli.Home
	moment    = cli.Moment
	newTable  = cli.NewTable
	oneArg    = cli.OneArg
	printJSON = cli.PrintJSON
	size      = cli.Size
	sources   = cli.Sources
	terminal  = cli.Terminal
	took      = cli.Took
)

func usage(format string, args ...any) error { return cli.Usage(format, args...) }

func number[T int | int64 | uint64](n T) string { return cli.Number(n) }

func plural[T int | int64 | uint64](n T, what string) string { return cli.Plural(n, what) }
