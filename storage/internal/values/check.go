package values

import (
	"errors"
	"hash/crc32"
	"io"

	"github.com/runnel-io/runnel/storage/internal/direct"
	"github.com/runnel-io/runnel/storage/internal/fswrap"
)

// Check reads values of one file from the disk, and returns those that are damaged. refs must be in
// the order of their offsets. pace is called with the length of each, and its error ends the check.
func (f *Files) Check(file uint32, refs []Ref, pace func(bytes int) error) (damaged []Ref, err error) {
	h, err := f.openFile(file)
	if _, corrupt := errors.AsType[Corruption](err); corrupt {
		return refs, nil
	}
	if err != nil {
		return nil, err
	}
	scanner := direct.NewScanner(h.file)
	defer h.closed()
	defer func() { err = errors.Join(err, scanner.Close()) }()
	for _, ref := range refs {
		at, intact := h.locate(int64(ref.Offset), int(ref.Length))
		if intact {
			intact, err = matches(scanner, at, ref)
		}
		if !intact {
			f.Distrust(file)
			if err != nil {
				return nil, err
			}
			damaged = append(damaged, ref)
		}
		if err := pace(int(ref.Length)); err != nil {
			return nil, err
		}
	}
	return damaged, nil
}

func matches(scanner *direct.Scanner, at int64, ref Ref) (bool, error) {
	var sum uint32
	for end := at + int64(ref.Length); at < end; {
		part, err := scanner.View(at, int(end-at))
		if errors.Is(err, io.EOF) || fswrap.BadSector(err) {
			return false, nil
		}
		if err != nil {
			return false, err
		}
		sum, at = crc32.Update(sum, castagnoli, part), at+int64(len(part))
	}
	return sum == ref.Checksum, nil
}

// asCorruption turns the error of a bad sector into a Corruption.
func asCorruption(err error) error {
	if fswrap.BadSector(err) {
		return Corruption(err.Error())
	}
	return err
}
