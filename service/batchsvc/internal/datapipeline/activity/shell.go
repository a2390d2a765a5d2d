package activity

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"strings"

	"github.com/runnel-io/runnel/internal/exec/procpool"
	"github.com/runnel-io/runnel/service/batchsvc/internal/launch"
	"github.com/runnel-io/runnel/service/batchsvc/internal/runs"
	"github.com/runnel-io/runnel/service/internal/lake"
)

const (
	maxStagedFiles = 10_000
	blockBytes     = 4096 // the least that a file or a directory takes
)

func stagingDir(side string, index int) string { return fmt.Sprintf("%s%d_STAGING_DIR", side, index+1) }

func (a *attempt) shell(ctx context.Context, r *runs.Run) error {
	p := launch.Program{
		Kind: launch.Shell, Name: a.Component, Command: a.Script, Args: a.Arguments, Timeout: r.Timeout,
		Realm: r.Realm, Role: a.Rights.Role, Owner: a.Owner, Stdout: &a.stdout, Stderr: &a.stderr,
		Prepare: func(dir *os.Root) error { return a.stageInputs(ctx, dir) },
		Collect: func(dir fs.FS) error { return a.storeOutputs(ctx, dir) },
	}
	if a.Script == "" {
		p.Script = a.ScriptURI.String()
		p.Pins = launch.Pins{p.Script: a.Checksum}
	}
	for i := range a.Inputs {
		p.Dirs = append(p.Dirs, stagingDir("INPUT", i))
	}
	for i := range a.Outputs {
		p.Dirs = append(p.Dirs, stagingDir("OUTPUT", i))
	}
	result, err := a.launcher.Run(ctx, p)
	switch {
	case err != nil && result.ExitCode < 0: // it has not started or was killed, so only the logs get its output
		return err
	case a.stdout.truncated && a.Stdout.Bucket != "":
		return cmp.Or(err, fmt.Errorf("stdout is larger than %d MiB; write it to a staged output instead", maxOutputBytes>>20))
	}
	return cmp.Or(err, a.redirect(ctx, &a.stdout, a.Stdout), a.redirect(ctx, &a.stderr, a.Stderr))
}

func (a *attempt) redirect(ctx context.Context, output *capture, to lake.Location) error {
	if to.Bucket == "" {
		return nil
	}
	return a.put(ctx, to, false, output.writeTo)
}

// stagingBudget limits the files that are staged in one direction.
type stagingBudget struct{ maxBytes, bytes, files int64 }

func (b *stagingBudget) copy(name string, w io.Writer, r io.Reader) error {
	b.files, b.bytes = b.files+1, b.bytes+int64(strings.Count(name, "/"))*blockBytes
	n, err := io.Copy(w, io.LimitReader(r, b.maxBytes-b.bytes+1))
	if b.bytes += n; b.bytes > b.maxBytes || b.files > maxStagedFiles {
		return fmt.Errorf("staging is limited to %d files and %d MiB; let the script use the bucket itself", maxStagedFiles, b.maxBytes>>20)
	}
	return err
}

func (a *attempt) stageInputs(ctx context.Context, dir *os.Root) error {
	budget := stagingBudget{maxBytes: a.launcher.ScratchBytes()}
	var disk procpool.DiskGuard
	for i, input := range a.Inputs {
		_, err := a.eachObject(ctx, input, func(name string, content io.Reader) error {
			name = path.Join(stagingDir("INPUT", i), name)
			if err := dir.MkdirAll(path.Dir(name), 0o777); err != nil {
				return err
			}
			file, err := dir.Create(name)
			if err != nil {
				return err
			}
			return cmp.Or(budget.copy(name, disk.Writer(file), content), file.Close())
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (a *attempt) storeOutputs(ctx context.Context, dir fs.FS) error {
	budget := stagingBudget{maxBytes: a.launcher.ScratchBytes()} // sparse files and hard links can exceed the space that they take
	for i, output := range a.Outputs {
		root := stagingDir("OUTPUT", i)
		err := fs.WalkDir(dir, root, func(name string, entry fs.DirEntry, err error) error {
			if err != nil || entry.IsDir() {
				return cmp.Or(err, ctx.Err())
			}
			file, err := dir.Open(name)
			if err != nil {
				return err
			}
			defer file.Close()
			to := output.Location.Join(strings.TrimPrefix(name, root+"/"))
			return a.put(ctx, to, false, func(w io.Writer) error { return budget.copy(name, w, file) })
		})
		if err != nil {
			return err
		}
	}
	return nil
}
