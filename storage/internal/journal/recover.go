package journal

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/runnel-io/runnel/internal/lib/planted"
)

// CorruptionError reports a file that is missing, or invalid where it is known to have been durable.
type CorruptionError struct {
	Path  string
	Cause error
}

func (e *CorruptionError) Error() string { return fmt.Sprintf("%s: %v", e.Path, e.Cause) }

func (c Config) corrupt(file uint32, format string, args ...any) error {
	return &CorruptionError{Path: c.path(file), Cause: fmt.Errorf(format, args...)}
}

// Apply receives a record's batch, which is valid during the call, and the position of its end.
type Apply func(batch []byte, end Position) error

// Recover is Replay for a journal that will be continued. It first syncs the newest file: a killed
// process leaves records that can be read but are not durable, and nothing may be built on those.
func Recover(cfg Config, from Position, apply Apply) (end Position, err error) {
	last, err := cfg.lastFile(from.File())
	if err != nil {
		return 0, err
	}
	if !planted.On(planted.JournalReplaysUnsynced) {
		if err := errors.Join(syncAndClose(cfg.FS.Open(cfg.path(last))), syncAndClose(cfg.FS.OpenDir(cfg.Dir))); err != nil {
			return 0, err
		}
	}
	return Replay(cfg, from, apply)
}

// Replay applies the records from a position on, in order, and returns the end of the last one.
// The journal must have been durable up to from. Replay changes no file.
//
// An invalid record is corruption if a later record or file proves that it was durable. Otherwise
// it starts the torn tail, which is ignored. Values of records that are proven durable are not
// checked here: a corrupt one fails the reads of its row, rather than the start of the whole store.
func Replay(cfg Config, from Position, apply Apply) (end Position, err error) {
	last, err := cfg.lastFile(from.File())
	if err != nil {
		return 0, err
	}
	for from.File() < last {
		if err := cfg.replayClosed(from, apply); err != nil {
			return 0, err
		}
		from = At(from.File()+1, fileHeaderBytes)
	}
	return cfg.replayLast(from, apply)
}

// lastFile returns the newest file, which is at least first. It passes over a file whose creation
// was interrupted; Create replaces that one.
func (c Config) lastFile(first uint32) (uint32, error) {
	names, err := c.FS.List(c.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return 0, err
	}
	last := first
	for _, name := range names {
		if file, ok := parseFileName(name); ok {
			last = max(last, file)
		}
	}
	interrupted := false
	err = c.withFile(last, func(r *reader) error {
		err := r.readFileHeader()
		if errors.Is(err, errInvalid) {
			interrupted, err = r.blank(fileHeaderBytes)
		}
		return err
	})
	if err != nil || !interrupted || last == first {
		return last, err
	}
	return last - 1, c.withHeader(last-1, func(*reader) error { return nil })
}

// replayClosed replays a file up to the end that its successor's header names.
func (c Config) replayClosed(from Position, apply Apply) error {
	var end int64
	if err := c.withHeader(from.File()+1, func(r *reader) error {
		end = int64(r.header.previousEnd)
		return nil
	}); err != nil {
		return err
	}
	return c.withHeader(from.File(), func(r *reader) error {
		return c.replayDurable(r, int64(from.Offset()), end, apply)
	})
}

func (c Config) replayLast(from Position, apply Apply) (end Position, err error) {
	err = c.withHeader(from.File(), func(r *reader) error {
		at, err := r.provenDurable(int64(from.Offset()))
		if err != nil {
			return err
		}
		if planted.On(planted.JournalCorruptionAsTail) {
			at = int64(from.Offset())
		}
		if err := c.replayDurable(r, int64(from.Offset()), at, apply); err != nil {
			return err
		}
		for {
			batch, next, err := r.record(at, !planted.On(planted.JournalTornValues))
			if errors.Is(err, errInvalid) {
				end = At(from.File(), uint32(at))
				return nil
			}
			if err != nil {
				return err
			}
			if err := apply(batch, At(from.File(), uint32(next))); err != nil {
				return err
			}
			at = next
		}
	})
	return end, err
}

// replayDurable applies the records of [at, end), all of which must be valid.
func (c Config) replayDurable(r *reader, at, end int64, apply Apply) error {
	file := r.header.file
	if r.size < end {
		return c.corrupt(file, "the journal file has %d bytes, but %d were synced", r.size, end)
	}
	for at < end {
		batch, next, err := r.record(at, false)
		if errors.Is(err, errInvalid) {
			return c.corrupt(file, "the journal record at offset %d is %w, but the file was synced up to offset %d", at, err, end)
		}
		if err != nil {
			return err
		}
		if err := apply(batch, At(file, uint32(next))); err != nil {
			return err
		}
		at = next
	}
	if at != end {
		return c.corrupt(file, "a journal record ends at offset %d instead of %d", at, end)
	}
	return nil
}

// withHeader is withFile for a file whose header must be valid.
func (c Config) withHeader(file uint32, use func(*reader) error) error {
	return c.withFile(file, func(r *reader) error {
		switch err := r.readFileHeader(); {
		case errors.Is(err, errInvalid):
			return c.corrupt(file, "the journal file's header is %w", err)
		case err != nil:
			return err
		case r.header.file != file:
			return c.corrupt(file, "the header belongs to journal file %d", r.header.file)
		}
		return use(r)
	})
}

func (c Config) withFile(file uint32, use func(*reader) error) error {
	f, err := c.FS.Open(c.path(file))
	if errors.Is(err, fs.ErrNotExist) {
		return c.corrupt(file, "the journal file is missing")
	}
	if err != nil {
		return err
	}
	info, err := f.Stat()
	if err == nil {
		err = use(&reader{file: f, size: info.Size()})
	}
	return errors.Join(err, f.Close())
}
