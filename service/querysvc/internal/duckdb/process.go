package duckdb

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/runnel-io/runnel/internal/exec/sandbox"
	"github.com/runnel-io/runnel/internal/host/supervise"
)

// process is a DuckDB that reads commands from a pipe. It exits at the first error, so a failed
// setting can never be followed by a query.
type process struct {
	child   *sandbox.Process
	stdin   io.Writer
	stdout  *bufio.Reader
	stderr  cappedBuffer
	files   map[string]bool
	pending string // sent before the next command
	stopped bool
}

func (s *Session) startProcess(files []string) (*process, error) {
	p := &process{files: make(map[string]bool, len(files)), pending: s.settings(files)}
	for _, file := range files {
		if !filepath.IsAbs(file) || strings.ContainsRune(file, 0) {
			return nil, errorf(Internal, "the path of the file %q is not valid", filepath.Base(file))
		}
		p.files[file] = true
	}
	cmd := exec.Command(s.program.Path, "-no-init", "-batch", "-bail", "-list", "-noheader")
	cmd.Dir, cmd.Stderr = s.workDir(), &p.stderr
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return nil, systemError("start DuckDB", err)
	}
	stdout, err := cmd.StdoutPipe()
	if err == nil {
		p.child, err = sandbox.Start(cmd, s.policy(files))
	}
	if err != nil {
		_ = stdin.Close()
		return nil, systemError("start DuckDB", err)
	}
	p.stdin, p.stdout = stdin, bufio.NewReaderSize(stdout, 64<<10)
	return p, nil
}

func (s *Session) policy(files []string) sandbox.Policy {
	code := []string{s.program.Path, "/lib", "/lib64", "/usr/lib", "/usr/lib64", "/nix/store", "/home/linuxbrew/.linuxbrew"}
	if dir := filepath.Dir(s.program.Path); filepath.Base(dir) == "bin" {
		code = append(code, filepath.Join(dir, "..", "lib")) // conda links DuckDB dynamically
	}
	return sandbox.Policy{
		Kind: sandbox.Query, Execute: code,
		// DuckDB does not start without /proc/self/cgroup, which no rule can name before the fork.
		// Landlock still hides the memory, environment and descriptors of other processes.
		Read:  append([]string{"/etc/ld.so.cache", "/dev/urandom", "/proc", "/sys/devices/system/cpu", "/sys/fs/cgroup"}, files...),
		Write: s.workDir(),
		// The allocator and thread stacks reserve much more than they use, so this only stops huge
		// allocations. The monitor enforces the limit on resident memory.
		DataBytes: 4*s.config.MemoryBytes + 4<<30,
		FileBytes: s.config.ScratchBytes,
	}
}

// settings returns the first commands of a process. The last one, .safe_mode, turns off external
// access, locks the configuration and disables the shell's own commands, such as .shell and .read.
func (s *Session) settings(files []string) string {
	s.names++
	var faulty string
	if strings.HasPrefix(s.program.Version, "1.") {
		faulty = "common_subexpressions" // it moves what two TRY expressions share out of both
	}
	prefix := "SET "
	if strings.HasPrefix(s.program.Version, "1.") {
		// It prints the lambdas of filters with arrows, and would write a warning about those among the rows.
		prefix += "lambda_syntax = 'ENABLE_SINGLE_ARROW';\nSET "
	}
	return prefix + strings.Join([]string{
		"errors_as_json = true",
		"autoinstall_known_extensions = false",
		"autoload_known_extensions = false",
		"allow_community_extensions = false",
		"allow_persistent_secrets = false",
		"enable_progress_bar = false",
		fmt.Sprintf("threads = %d", s.config.Threads),
		fmt.Sprintf("memory_limit = '%dB'", s.config.MemoryBytes),
		"temp_directory = " + encoded(filepath.Join(s.workDir(), fmt.Sprint("spill-", s.names))),
		fmt.Sprintf("max_temp_directory_size = '%dB'", s.config.ScratchBytes),
		"TimeZone = 'UTC'",
		"integer_division = true",
		"disabled_optimizers = '" + faulty + "'",
		"allowed_directories = [" + encoded(s.workDir()) + "]",
		"allowed_paths = string_split(" + encoded(strings.Join(append([]string{"/dev/stdout"}, files...), "\x00")) + ", chr(0))",
	}, ";\nSET ") + ";\n.safe_mode\n"
}

func (p *process) canRead(files []string) bool {
	return p != nil && !p.stopped && !slices.ContainsFunc(files, func(file string) bool { return !p.files[file] })
}

func (p *process) stop() {
	if p != nil {
		p.stopped = true
		_ = p.child.Stop()
	}
}

// execute sends a command that uses rel, and calls read, which must consume the output up to and
// including endMarker. After an error the process is gone.
func (s *Session) execute(ctx context.Context, rel Relation, command string, read func(*bufio.Reader) error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if len(rel.SQL) > maxBoundBytes {
		return errorf(Exhausted, "the query, with its views and file names, is longer than %d MiB; select fewer partitions", maxBoundBytes>>20)
	}
	p, err := s.processFor(rel.Files)
	if err != nil {
		return err
	}
	input := p.pending + command + ";\n.print " + endMarker
	p.pending = ""

	var group sync.WaitGroup
	var interrupted error
	done := make(chan struct{})
	group.Go(supervise.Func(ctx, func() { _, _ = io.WriteString(p.stdin, input) })) // a failure shows as the end of the output
	group.Go(supervise.Func(ctx, func() {
		if interrupted = supervise.Call(ctx, func() error { return s.monitor(ctx, p.child, done) }); interrupted != nil {
			_ = p.child.Stop()
		}
	}))
	if err = supervise.Call(ctx, func() error { return read(p.stdout) }); err != nil {
		p.stop()
	}
	close(done)
	group.Wait()
	switch {
	case interrupted != nil:
		p.stop()
		return interrupted
	case errors.Is(err, errOutputEnded):
		return s.exitError(p)
	}
	return err
}

// cappedBuffer keeps the start of what is written to it. An error message can quote a value of any size.
type cappedBuffer []byte

func (b *cappedBuffer) Write(data []byte) (int, error) {
	*b = append(*b, data[:min(len(data), 64<<10-len(*b))]...)
	return len(data), nil
}
