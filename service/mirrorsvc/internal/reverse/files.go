package reverse

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"time"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/objectstore"
	"github.com/runnel-io/runnel/stream"
)

// exports are the files of one stream. An attempt never overwrites the file of an earlier one, which may
// have records that have expired since.
type exports struct {
	folder           *objectstore.Folder // nil if the operator has named none
	location, prefix string
}

func openExports(ctx context.Context, location string, remote mirror.Local) (e exports, err error) {
	// Role.Source identifies the local stream even after its deletion.
	e.prefix = fmt.Sprintf("%s-%.8x-", strings.TrimLeft(remote.Name, "."), sha256.Sum256([]byte(remote.Role.Source)))
	if location == "" {
		return e, nil
	}
	if e.folder, err = objectstore.OpenFolder(ctx, objectstore.Config{Location: location, Setting: "--export"}); err != nil {
		return e, explain(err)
	}
	if e.location = e.folder.String(); !filepath.IsAbs(e.location) {
		e.location, _, _ = strings.Cut(e.location, ", ") // the options of a URL follow
	}
	e.location = strings.TrimSuffix(e.location, "/")
	return e, nil
}

// explain keeps the text of a store's error, which the API would otherwise hide.
func explain(err error) error {
	if _, ok := errors.AsType[*stream.Error](err); ok || err == nil {
		return err
	}
	return stream.Errorf(stream.CodeInvalidArgument, "cannot use the location of --export: %v", err)
}

func (e exports) close() {
	if e.folder != nil {
		_ = e.folder.Close() // its files are durable
	}
}

// write stores the output of export and reads it back. It keeps no file that is empty or equal to the last.
func (e exports) write(ctx context.Context, export func(io.Writer) error) (Result, error) {
	if e.folder == nil {
		return Result{}, export(io.Discard) // fails at the first record
	}
	earlier, err := e.lastName(ctx)
	if err != nil {
		return Result{}, err
	}
	name, written := e.prefix+time.Now().UTC().Format("20060102T150405.000Z")+".jsonl", sha256.New()
	var exportErr error
	err = e.folder.Put(ctx, name, func(w io.Writer) error {
		buffered := bufio.NewWriterSize(io.MultiWriter(w, written), 64<<10)
		if exportErr = cmp.Or(export(buffered), buffered.Flush()); exportErr == nil && bytes.Equal(written.Sum(nil), sha256.New().Sum(nil)) {
			exportErr = errEmpty
		}
		return exportErr
	})
	if errors.Is(exportErr, errEmpty) {
		return e.latest(ctx)
	}
	if err = cmp.Or(exportErr, err); err != nil {
		return Result{}, explain(err)
	}
	result, sum, err := e.read(ctx, name)
	if err != nil || !bytes.Equal(sum, written.Sum(nil)) {
		return Result{}, cmp.Or[error](err, stream.Errorf(stream.CodeCorrupt, "the export %s differs from what was written; the stream was not replaced", result.Location))
	}
	if earlier != "" && earlier < name {
		if same, earlierSum, err := e.read(ctx, earlier); err == nil && bytes.Equal(earlierSum, sum) {
			return same, explain(e.folder.Remove(ctx, name))
		}
	}
	return result, nil
}

var errEmpty = errors.New("there is nothing to export")

// latest describes the newest file, if there is any.
func (e exports) latest(ctx context.Context) (Result, error) {
	name, err := e.lastName(ctx)
	if name == "" {
		return Result{}, err
	}
	result, _, err := e.read(ctx, name)
	return result, err
}

func (e exports) lastName(ctx context.Context) (last string, _ error) {
	if e.folder == nil {
		return "", nil
	}
	for name, err := range e.folder.List(ctx, e.prefix) {
		if err != nil {
			return "", explain(err)
		}
		if strings.HasSuffix(name, ".jsonl") {
			last = max(last, name)
		}
	}
	return last, nil
}

// read decodes a file, and returns its totals and its checksum.
func (e exports) read(ctx context.Context, name string) (result Result, sum []byte, _ error) {
	file, err := e.folder.OpenRange(ctx, name, 0, 1<<50)
	if err != nil {
		return result, nil, explain(err)
	}
	defer file.Close()
	result.Location = e.location + "/" + name
	digest := sha256.New()
	lines := bufio.NewScanner(io.TeeReader(file, digest))
	lines.Buffer(make([]byte, 64<<10), 2*stream.MaxRecordBytes)
	for lines.Scan() {
		var record mirror.ExportedRecord
		if err := json.Unmarshal(lines.Bytes(), &record); err != nil {
			return result, nil, stream.Errorf(stream.CodeCorrupt, "line %d of the export %s cannot be read: %v", result.Records+1, result.Location, cmp.Or(lines.Err(), err))
		}
		result.Records++
		result.Bytes += uint64(len(record.PartitionKey) + len(record.Data))
	}
	return result, digest.Sum(nil), explain(lines.Err())
}
