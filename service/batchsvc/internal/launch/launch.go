// Package launch runs the program of a batch job on this node: a Python script, spark-submit or a shell.
// Programs are callers' code, so the rules of uploaded functions decide who may choose them, and they are
// confined in the functions' process pool. Code in a bucket runs only if its checksum was pinned.
// See docs/services/jobs/setup.md.
package launch

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/internal/config/appconfig"
	"github.com/runnel-io/runnel/internal/exec/procpool"
	"github.com/runnel-io/runnel/internal/exec/runtimes"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/internal/lake"
	"github.com/runnel-io/runnel/stream"
)

// Kind says what runs a script.
type Kind string

// The kinds of programs.
const (
	Python Kind = "python"
	Spark  Kind = "spark"
	Shell  Kind = "shell"
)

// Config has what a Launcher needs from the node.
type Config struct {
	Settings appconfig.Jobs
	Pool     func() *procpool.Pool // returns nil if uploads are off
	Accounts []string              // may upload in strict mode, besides the cluster's own
	Lake     *lake.Lake
}

// Launcher runs programs. It is safe for concurrent use.
type Launcher struct {
	env       *service.Env
	cfg       Config
	installed runtimes.Table
	checks    sync.Map // Kind -> check
}

// New returns a Launcher. It looks for nothing until it is used.
func New(env *service.Env, cfg Config) *Launcher { return &Launcher{env: env, cfg: cfg} }

func invalid(format string, args ...any) error {
	return stream.Errorf(stream.CodeInvalidArgument, format, args...)
}

// Enabled returns an error that names the flag unless this node runs callers' code.
func (l *Launcher) Enabled() error {
	if l.cfg.Pool() == nil {
		return stream.Errorf(stream.CodeAccessDenied, "This node does not run callers' code. Start every node with --function-uploads and the functions service.")
	}
	return nil
}

// MayUpload returns an error unless the caller may choose the code of a resource.
func (l *Launcher) MayUpload(caller *auth.Caller, arn string) error {
	if err := l.Enabled(); err != nil || !l.env.Strict {
		return err
	}
	if caller.Account != l.env.Home.Account && !slices.Contains(l.cfg.Accounts, caller.Account) {
		return stream.Errorf(stream.CodeAccessDenied, "Account %s may not run code on the nodes. An operator can allow it with --function-accounts.", caller.Account)
	}
	return l.env.Guard.Authorize(caller, "runnel:UploadFunctionCode", arn)
}

// Check returns an error that says what to install unless this node can run a kind of program.
// The result lasts a few seconds, because the scheduler asks for every waiting run.
func (l *Launcher) Check(kind Kind) error {
	if last, ok := l.checks.Load(kind); ok && time.Since(last.(check).at) < 5*time.Second {
		return last.(check).err
	}
	_, err := l.find(kind)
	l.checks.Store(kind, check{time.Now(), err})
	return err
}

type check struct {
	at  time.Time
	err error
}

// tools are the installed programs that a job uses.
type tools struct {
	python runtimes.Runtime // may be zero for a shell
	spark  runtimes.Spark
}

func (l *Launcher) find(kind Kind) (t tools, err error) {
	if err := l.Enabled(); err != nil {
		return t, err
	}
	s := &l.cfg.Settings
	t.python, err = l.installed.FindPython(s.Python)
	switch memory := l.memoryBytes(kind, false); {
	case kind == Shell:
		_, err = findShell()
	case kind == Spark && memory < minSparkBytes:
		return t, invalid("A Spark job needs %d MB of memory, and this node gives it %d MB. Raise --job-memory, --function-memory and any memory limit of the node's container.", minSparkBytes>>20, memory>>20)
	case kind == Spark && err == nil:
		t.spark, err = l.installed.FindSpark(t.python, s.SparkHome, s.SparkJars)
	}
	if err != nil {
		return t, invalid("This node cannot run the job: %v", err)
	}
	return t, nil
}

// Reserve takes the capacity for one program, if it is free now. release may be called repeatedly.
// A large program gets as much memory as Spark.
func (l *Launcher) Reserve(kind Kind, large bool) (release func(), ok bool) {
	if l.Enabled() != nil {
		return nil, false
	}
	return l.cfg.Pool().Reserve(l.memoryBytes(kind, large))
}

// memoryBytes never exceeds what an idle pool can give, so that no run waits forever.
func (l *Launcher) memoryBytes(kind Kind, large bool) int64 {
	size := cmp.Or(l.cfg.Settings.MemoryBytes, appconfig.DefaultJobMemoryBytes)
	if kind != Spark && !large {
		size /= 4
	}
	return min(size, l.cfg.Pool().CommandMemoryBytes())
}

// ScratchBytes returns the limit on the files of a program.
func (l *Launcher) ScratchBytes() int64 {
	return cmp.Or(l.cfg.Settings.DiskBytes, appconfig.DefaultJobDiskBytes)
}
