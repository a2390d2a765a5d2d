// Package smallfile reads and writes the checksummed files that stand beside Pebble's.
// docs/internals/formats/files.md draws them.
package smallfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"maps"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
)

const magic = "RNLF\x01"

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// ErrInvalid is returned for a file that is not as it was written.
var ErrInvalid = errors.New("wrong checksum or version")

// Dir remembers the files that it has read or written, so that it can repair them. It is safe for
// concurrent use.
type Dir struct {
	FS      vfs.FS
	Path    string
	NoSync  bool
	SyncDir func(vfs.FS, string) error

	mu    sync.Mutex
	known map[string][]byte
}

// Write replaces a file atomically and durably.
func (d *Dir) Write(name string, data []byte) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.remember(name, data)
	return d.write(name, data)
}

// Read returns what Write wrote.
func (d *Dir) Read(name string) ([]byte, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	data, err := d.read(name)
	if err == nil {
		d.remember(name, data)
	}
	return data, err
}

// Remove removes a file. A power cut may bring it back.
func (d *Dir) Remove(name string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.known, name)
	return d.FS.Remove(d.FS.PathJoin(d.Path, name))
}

// Repair rewrites the remembered files that cannot be read, and returns their number.
func (d *Dir) Repair() (rewritten int, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(d.known)) {
		if _, err := d.read(name); err == nil {
			continue
		}
		if err := d.write(name, d.known[name]); err != nil {
			return rewritten, err
		}
		rewritten++
	}
	return rewritten, nil
}

func (d *Dir) remember(name string, data []byte) {
	if d.known == nil {
		d.known = map[string][]byte{}
	}
	d.known[name] = bytes.Clone(data)
}

func (d *Dir) write(name string, data []byte) error {
	path := d.FS.PathJoin(d.Path, name)
	f, err := d.FS.Create(path+".new", vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	sealed := append([]byte(magic), data...)
	sealed = binary.LittleEndian.AppendUint32(sealed, crc32.Checksum(sealed, castagnoli))
	_, err = f.Write(sealed)
	if err == nil && !d.NoSync {
		err = f.Sync()
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	if err := d.FS.Rename(path+".new", path); err != nil {
		return err
	}
	return d.SyncDir(d.FS, d.Path)
}

func (d *Dir) read(name string) ([]byte, error) {
	b, err := ReadAll(d.FS, d.FS.PathJoin(d.Path, name))
	if err != nil {
		return nil, err
	}
	end := len(b) - 4
	if end < len(magic) || string(b[:len(magic)]) != magic || crc32.Checksum(b[:end], castagnoli) != binary.LittleEndian.Uint32(b[end:]) {
		return nil, ErrInvalid
	}
	return slices.Clone(b[len(magic):end]), nil
}

// ReadAll returns the bytes of any file.
func ReadAll(fs vfs.FS, path string) ([]byte, error) {
	f, err := fs.Open(path)
	if err != nil {
		return nil, err
	}
	b, err := io.ReadAll(f)
	return b, errors.Join(err, f.Close())
}
