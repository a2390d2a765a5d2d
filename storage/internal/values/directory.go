package values

import (
	"errors"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/runnel-io/runnel/internal/lib/planted"
)

// Recover removes the journal's spares and what an interrupted Writer has left, and returns
// the numbers of all files in ascending order.
func (f *Files) Recover() ([]uint32, error) {
	names, err := f.fs.List(f.dir)
	if err != nil {
		return nil, ignoreMissing(err)
	}
	slices.Sort(names)
	var files []uint32
	for _, name := range names {
		suffix := path.Ext(name)
		n, err := strconv.ParseUint(strings.TrimSuffix(name, suffix), 10, 32)
		file := uint32(n)
		if err != nil || f.fs.PathBase(f.path(file, suffix)) != name {
			continue
		}
		switch {
		case suffix == tempSuffix:
			err = f.unlink(file, suffix)
		case suffix == valueSuffix && len(files) > 0 && files[len(files)-1] == file:
			err = f.dropJournalFile(file)
		case suffix == valueSuffix || suffix == journalSuffix:
			files = append(files, file)
		}
		if err != nil {
			return nil, err
		}
	}
	return files, nil
}

// Size returns the size of a file, or ErrMissing.
func (f *Files) Size(file uint32) (int64, error) {
	info, err := f.fs.Stat(f.Path(file))
	if errors.Is(err, fs.ErrNotExist) {
		return 0, ErrMissing
	}
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

// Remove removes a file if it exists. A crash may bring it back.
func (f *Files) Remove(file uint32) error {
	defer f.forget(file)
	return errors.Join(f.removeJournalFile(file), f.unlink(file, valueSuffix))
}

// dropJournalFile makes the name of a value file durable, and only then removes
// the journal file with the same number.
func (f *Files) dropJournalFile(file uint32) error {
	dir, err := f.fs.OpenDir(f.dir)
	if err != nil {
		return err
	}
	if !planted.On(planted.ValueNameUnsynced) {
		err = dir.Sync()
	}
	if err := errors.Join(err, dir.Close()); err != nil {
		return err
	}
	return f.removeJournalFile(file)
}

func (f *Files) unlink(file uint32, suffix string) error {
	return ignoreMissing(f.fs.Remove(f.path(file, suffix)))
}

// forget closes an unlinked file once the reads in progress have ended.
func (f *Files) forget(file uint32) {
	f.mu.Lock()
	f.replaced++
	h := f.take(file)
	f.mu.Unlock()
	if h != nil {
		h.release()
	}
}

func ignoreMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
