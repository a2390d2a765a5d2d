package integrity

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"

	"github.com/runnel-io/runnel/internal/core/damage"
	"github.com/runnel-io/runnel/internal/lib/sorting"
	"github.com/runnel-io/runnel/storage/internal/direct"
	"github.com/runnel-io/runnel/storage/internal/fswrap"
)

// Tables implements damage.Store.
func (s *Store) Tables() (tables []damage.Table, err error) {
	levels, err := dbOf(s).SSTables()
	for _, t := range slices.Concat(levels...) {
		hi := bytes.Clone(t.Largest.UserKey)
		if !t.Largest.IsExclusiveSentinel() {
			hi = append(hi, 0)
		}
		tables = append(tables, damage.Table{File: uint64(t.BackingSSTNum), Lo: bytes.Clone(t.Smallest.UserKey), Hi: hi, Bytes: int64(t.Size)})
	}
	sorting.Stable(tables, func(a, b damage.Table) int { return cmp.Compare(a.File, b.File) })
	return tables, err
}

// ReportTable passes damage that Pebble has found in a file to the Repairer.
func (s *Store) ReportTable(path string, cause error) {
	if r := s.Repairer(); r != nil {
		r.TableDamaged(fileOf(path), cause)
	}
}

func fileOf(path string) uint64 {
	file, _ := strconv.ParseUint(strings.TrimSuffix(filepath.Base(path), ".sst"), 10, 64) // Pebble has no file 0
	return file
}

// MarkTable makes a corruption error of Pebble match damage.ErrTable, if Pebble has reported its table.
func MarkTable(err error) error {
	if info := pebble.ExtractDataCorruptionInfo(err); info != nil {
		return damage.Mark(fmt.Errorf("%s: %w", filepath.Base(info.Path), info.Details), damage.TableError(fileOf(info.Path)))
	}
	return err
}

// CheckTable implements damage.Store.
func (s *Store) CheckTable(t damage.Table, scrub damage.Scrub) error {
	return readTable(s, t, scrub.Pace, (*sstable.Reader).ValidateBlockChecksums)
}

// readTable bypasses Pebble's caches and, unless pace is nil, the page cache.
func readTable(s *Store, t damage.Table, pace func(int) error, read func(*sstable.Reader) error) error {
	path := s.cfg.Disk.PathJoin(s.cfg.Dir, fmt.Sprintf("%06d.sst", t.File))
	found := readFile(s, path, pace, read)
	if !pebble.IsCorruptionError(found) && !fswrap.BadSector(found) && !errors.Is(found, fs.ErrNotExist) && !errors.Is(found, io.EOF) {
		return found
	}
	now, err := s.Tables()
	if !slices.ContainsFunc(now, func(other damage.Table) bool { return other.File == t.File }) {
		return err // a compaction has removed it
	}
	return damage.Mark(fmt.Errorf("%s: %w", path, found), damage.ErrTable)
}

func readFile(s *Store, path string, pace func(int) error, read func(*sstable.Reader) error) error {
	f, err := s.cfg.Disk.Open(path)
	if err != nil {
		return err
	}
	if pace != nil {
		f = pacedFile{direct.NewScanner(f), pace}
	}
	file := fswrap.CheckedTable(f)
	readable, err := sstable.NewSimpleReadable(file)
	if err != nil {
		return errors.Join(err, file.Close())
	}
	var options pebble.Options
	options.EnsureDefaults()
	r, err := sstable.NewReader(context.Background(), readable, options.MakeReaderOptions())
	if err != nil {
		_ = readable.Close() // it was only read
		return err
	}
	defer func() { _ = r.Close() }()
	return read(r)
}

type pacedFile struct {
	*direct.Scanner
	pace func(int) error
}

func (f pacedFile) ReadAt(p []byte, off int64) (int, error) {
	if err := f.pace(len(p)); err != nil {
		return 0, err
	}
	return f.Scanner.ReadAt(p, off)
}
