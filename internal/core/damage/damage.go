// Package damage connects the store, which finds damaged bytes and can replace them, with the broker,
// which knows where intact copies are. It also holds the reports that operators see.
// docs/internals/design/replication.md#repair describes the design.
package damage

import (
	"context"
	"errors"
)

// Errors that wrap these mark a fault of bytes on a disk, which says nothing about the rest of the
// replica. Any other corruption means that a replica's contents are wrong.
var (
	ErrValue = errors.New("damaged value")
	ErrTable = errors.New("damaged table")
)

// Physical reports whether err is a fault of bytes on a disk.
func Physical(err error) bool { return errors.Is(err, ErrValue) || errors.Is(err, ErrTable) }

// Mark returns an error with the text of err that also matches kind.
func Mark(err, kind error) error { return marked{err, kind} }

type marked struct{ err, kind error }

func (m marked) Error() string   { return m.err.Error() }
func (m marked) Unwrap() []error { return []error{m.err, m.kind} }

// TableError is an ErrTable that names the table's file.
type TableError uint64

func (TableError) Error() string { return ErrTable.Error() }
func (TableError) Unwrap() error { return ErrTable }

// TableOf returns the file of a TableError in err.
func TableOf(err error) (file uint64, ok bool) {
	e, ok := errors.AsType[TableError](err)
	return uint64(e), ok
}

// UnrepairedError reports that no intact copy was found.
type UnrepairedError struct {
	// Lost is set if every possible source has answered. Otherwise a later attempt may succeed.
	Lost bool
	// Salvaged is the damaged value, with each block that has an intact copy in its place. It is nil
	// for a table, and until a majority of the group has answered.
	Salvaged []byte
	Reason   string
}

func (e *UnrepairedError) Error() string { return e.Reason }

// Salvaged returns the Salvaged field of an UnrepairedError in err, or nil.
func Salvaged(err error) []byte {
	if e, ok := errors.AsType[*UnrepairedError](err); ok {
		return e.Salvaged
	}
	return nil
}

// Repairer is called by a store. It is safe for concurrent use.
type Repairer interface {
	// RepairValue returns the intact value of a block row, which the caller must not change.
	RepairValue(key []byte) ([]byte, error)
	// FileDamaged and TableDamaged must not block or call the store.
	FileDamaged(file uint32, cause error)
	TableDamaged(file uint64, cause error)
	// Intact reports whether the value of a block row passes its own checksums.
	Intact(key, value []byte) bool
}

// Table is a file of Pebble and the keys [Lo, Hi) that it may hold.
type Table struct {
	File   uint64
	Lo, Hi []byte
	Bytes  int64
}

// File is a file of values.
type File struct {
	Number    uint32
	LiveBytes int64
}

// CurrentFile stands for the journal file that is being written.
const CurrentFile = 1<<31 - 1

// Copy is what a disk holds of one value. Bytes that cannot be read are zero.
type Copy struct {
	Value []byte
	// Err is nil if the value passes the store's checksum.
	Err error
	// File and Ref locate the value. They are zero if it is inline.
	File uint32
	Ref  []byte
}

// Scrub directs a check of files. The reads bypass the page cache.
type Scrub struct {
	// Group limits the check to the values of one data group, unless it is 0.
	Group uint32
	// Pace is called with the bytes that were checked. It may wait, and its error ends the check.
	Pace func(bytes int) error
}

// Store is the interface of a node's store for scrubbing and repair. It is safe for concurrent use.
type Store interface {
	// Attach sets the store's Repairer.
	Attach(Repairer)
	// Repairs reports whether err is damage that the Repairer takes care of.
	Repairs(err error) bool

	// Probe reads a row without repairing it. ok is false if there is no such row.
	Probe(key []byte) (c Copy, ok bool, err error)
	// Hidden returns the first block row of [lo, hi) that is intact in some table, or a nil key. A damaged
	// part of one table makes its keys unreadable in all others, because it may hold newer versions of them.
	// So the row may be one that was deleted or overwritten.
	Hidden(lo, hi []byte) (key, value []byte, err error)
	// Replace durably stores a value in a new place, unless its row has changed since Probe returned old.
	Replace(key []byte, old Copy, value []byte) error
	// Rewrite begins to replace the rows of [lo, hi). Only one Rewrite may be open.
	Rewrite(lo, hi []byte) Rewrite

	// Checkpoint ends the use of a file as the store's log, if the disk has room. The next start does not
	// replay it, and new values go elsewhere.
	Checkpoint(file uint32) error
	// Files lists the files that hold live values, in ascending order.
	Files(ctx context.Context) ([]File, error)
	// CheckFiles calls damaged for each row whose value in one of the files is damaged.
	CheckFiles(ctx context.Context, files []uint32, s Scrub, damaged func(file uint32, key []byte) error) error
	// Tables lists the current tables in the order of their files. Several may share a file.
	Tables() ([]Table, error)
	// CheckTable returns an error that matches ErrTable if a table is damaged and still in use.
	CheckTable(t Table, s Scrub) error
	// CheckOthers rewrites damaged small files from memory, and returns an error for a damaged manifest.
	CheckOthers() (rewritten int, err error)
}

// Rewrite replaces the tables of a range of keys while the store is in use. The caller adds the rows.
// Writes that the store has taken since the Rewrite began override them.
// It belongs to one goroutine.
type Rewrite interface {
	// Keep adds the local rows from a key on, until the range ends, the Rewrite is full or a table is
	// unreadable. It returns the key at which to continue. After an unreadable table, that is from, or the
	// last key added followed by a zero byte.
	// With brief, it is full after one row.
	Keep(from []byte, brief bool) (next []byte, unreadable bool, err error)
	// Set adds a row that comes from elsewhere.
	Set(key, value []byte) error
	// Commit replaces the rows before end, atomically and durably.
	Commit(end []byte) error
	Close()
}

// ErrTooLarge means that the unreadable rows of a Rewrite do not fit into memory.
var ErrTooLarge = errors.New("too many rows are unreadable to replace them in place")
