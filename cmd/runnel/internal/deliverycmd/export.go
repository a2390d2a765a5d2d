package deliverycmd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/stream"
)

func newDeadLettersExport(std cli.Stdio) *cobra.Command {
	r := remote.New(std, deliveries)
	cmd := &cobra.Command{
		Use: "export NAME FILE", Short: "Write the dead letters in the cluster to a file",
		Long: `Write the dead letters that the cluster keeps to a new FILE, or to standard output if FILE is -. Each line is JSON in
the format of Firehose's error output, with the whole record in rawData (base64). The file is not encrypted. Dead
letters in a bucket are not exported, because they are already objects in this format.`,
		Example: "  runnel delivery dead-letters export clicks failed.jsonl --discard\n  runnel delivery dead-letters export clicks - | jq -r '.rawData | @base64d'",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 2 {
				return cli.Usage("specify one delivery stream, and a file or - for standard output")
			}
			return checkDelivery(args[0])
		},
	}
	selected := addSelection(cmd)
	thenDiscard := cmd.Flags().Bool("discard", false, "delete the exported dead letters from the cluster once the file is on disk")
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		name, file := args[0], args[1]
		if file == "-" && *thenDiscard {
			return cli.Usage("--discard needs a FILE, because records written to standard output may not be stored")
		}
		objects, err := selected(ctx, c, name)
		if err != nil {
			return err
		}
		if len(objects) == 0 {
			fmt.Fprintf(r.Err, noneInCluster+"\n", name)
		}
		export := func(w io.Writer) (err error) {
			objects, err = exportObjects(ctx, c, name, objects, w)
			return err
		}
		if file == "-" {
			return export(r.Out)
		}
		if err := writeNewFile(file, export); err != nil {
			return err
		}
		if r.Say("%s written to %s", cli.Plural(recordsIn(objects), "record"), file); !*thenDiscard {
			return nil
		}
		return discard(ctx, r, c, name, objects)
	})
}

// exportObjects returns the objects that it has written whole. It skips those that have been retried or discarded meanwhile.
func exportObjects(ctx context.Context, c *client.Client, name string, objects []client.ErrorObject, w io.Writer) (written []client.ErrorObject, _ error) {
	for _, o := range objects {
		out := &lineWriter{to: w}
		err := c.ReadErrorObject(ctx, name, o.Name, out)
		for tries := 1; err != nil && stream.CodeOf(err).Retryable() && tries < triesOfObject && retry.Sleep(ctx, time.Second); tries++ {
			out.rewind()
			err = c.ReadErrorObject(ctx, name, o.Name, out)
		}
		switch {
		case err == nil:
			written = append(written, o)
		case stream.CodeOf(err) != stream.CodeNotFound:
			return nil, fmt.Errorf("export %s: %w", o.Name, err)
		}
	}
	return written, nil
}

// lineWriter passes on only whole lines, and each only once if the object has to be read again.
type lineWriter struct {
	to           io.Writer
	partial      []byte
	passed, skip int // bytes
}

func (w *lineWriter) rewind() { w.partial, w.skip = nil, w.passed }

func (w *lineWriter) Write(p []byte) (int, error) {
	skipped := min(w.skip, len(p))
	w.skip -= skipped
	rest := p[skipped:]
	if end := bytes.LastIndexByte(rest, '\n') + 1; end > 0 {
		n, err := w.to.Write(append(w.partial, rest[:end]...))
		if err != nil {
			return 0, err
		}
		w.passed, w.partial, rest = w.passed+n, nil, rest[end:]
	}
	w.partial = append(w.partial, rest...)
	return len(p), nil
}

// writeNewFile returns nil once the file is complete and durable. Otherwise it leaves no file of its own behind.
func writeNewFile(name string, write func(io.Writer) error) error {
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return cli.Usage("%s already exists, and may be the only copy of earlier dead letters; name a new file", name)
	}
	if err != nil {
		return err
	}
	if err = write(f); err == nil {
		err = errors.Join(f.Sync(), syncDirectory(filepath.Dir(name)))
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return errors.Join(err, os.Remove(name))
	}
	return nil
}

func syncDirectory(name string) error {
	if runtime.GOOS == "windows" { // it cannot sync a directory
		return nil
	}
	dir, err := os.Open(name)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
