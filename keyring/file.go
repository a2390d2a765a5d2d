package keyring

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/runnel-io/runnel/stream"
)

// grace is for how long the last sound ring is obeyed while the file can not be read: it
// may be about to be copied there.
const grace = 5 * time.Minute

// File is the ring in a file. It reads the file again whenever that has changed,
// so that a key that is disabled there is disabled here.
type File struct {
	path string
	log  *slog.Logger

	mu      sync.Mutex
	reading chan struct{} // closed when the reading under way has ended; nil: there is none
	ring    *Ring         // the last sound one
	seen    fs.FileInfo   // its file
	sound   time.Time     // when it was last what the file has
	err     error         // why it is not now
}

// Open opens the ring in a file, which must be sound. log is told when it no longer is;
// nil: nobody is.
func Open(path string, log *slog.Logger) (*File, error) {
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	f := &File{path: path, log: log}
	if _, err := f.current(context.Background()); err != nil {
		return nil, err
	}
	return f, nil
}

// OpenDefault opens the ring in a file, and makes one with a key of the default alias
// if there is no file.
func OpenDefault(path string, now time.Time, log *slog.Logger) (*File, error) {
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		err := Update(path, func(r *Ring) error {
			if len(r.Keys) > 0 { // another process was faster
				return nil
			}
			_, err := r.Create(DefaultAlias, now)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return Open(path, log)
}

// GenerateDataKey is that of KMS.
func (f *File) GenerateDataKey(ctx context.Context, name, purpose string) (DataKey, error) {
	r, err := f.current(ctx)
	if err != nil {
		return DataKey{}, err
	}
	return r.GenerateDataKey(ctx, name, purpose)
}

// Decrypt is that of KMS.
func (f *File) Decrypt(ctx context.Context, wrapped []byte, purpose string) (Secret, error) {
	r, err := f.current(ctx)
	if err != nil {
		return Secret{}, err
	}
	return r.Decrypt(ctx, wrapped, purpose)
}

// current is the ring as the file has it now, or else had it a while ago. It does not wait
// for a disk that hangs longer than ctx says.
func (f *File) current(ctx context.Context) (*Ring, error) {
	f.mu.Lock()
	if f.reading == nil {
		f.reading = make(chan struct{})
		go f.read(f.seen, f.reading)
	}
	reading := f.reading
	f.mu.Unlock()
	select {
	case <-reading:
	case <-ctx.Done():
		return nil, stream.Wrap(stream.CodeKeyThrottled, ctx.Err(), "Timed out reading the key ring.")
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.err != nil && (f.ring == nil || time.Since(f.sound) >= grace) {
		return nil, unreadable(f.err)
	}
	return f.ring, nil
}

// read reads the file if it is not as it was seen, and closes done.
func (f *File) read(seen fs.FileInfo, done chan struct{}) {
	var ring *Ring
	info, err := os.Stat(f.path)
	if err == nil && !same(seen, info) {
		ring, err = Read(f.path)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	defer close(done)
	f.reading = nil
	switch {
	case err != nil && f.err == nil && f.ring != nil:
		f.log.Error("cannot read the key ring; the last valid copy stays in use for a grace period", "file", f.path, "error", err, "for", grace)
	case err == nil && f.err != nil:
		f.log.Info("the key ring is readable again", "file", f.path)
	}
	if f.err = err; err != nil {
		return
	}
	f.seen, f.sound = info, time.Now()
	if ring != nil {
		f.ring = ring
	}
}

func same(a, b fs.FileInfo) bool {
	return a != nil && os.SameFile(a, b) && a.ModTime().Equal(b.ModTime()) && a.Size() == b.Size() && a.Mode() == b.Mode()
}

func unreadable(err error) error {
	code := stream.CodeKeyInvalidState
	switch {
	case errors.Is(err, fs.ErrNotExist):
		code = stream.CodeKeyNotFound
	case errors.Is(err, fs.ErrPermission), errors.Is(err, ErrOpen):
		code = stream.CodeKeyAccessDenied
	}
	return stream.Wrap(code, err, "The key ring cannot be read.")
}

// ErrOpen refuses a ring that is no secret.
var ErrOpen = errors.New("the key ring is readable by all users; set its mode to 0600")

// Read reads the ring in a file.
func Read(path string) (*Ring, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if info.Mode().Perm()&0o007 != 0 {
		return nil, fmt.Errorf("%s: %w", path, ErrOpen)
	}
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	r, err := Parse(b)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return r, nil
}

// ErrBusy refuses a change while another is made.
var ErrBusy = errors.New("another command is changing the key ring, or was interrupted while changing it")

// Update changes the ring in a file, or a new one if there is none. The file has
// the change whole or not at all, also after a power cut.
func Update(path string, change func(*Ring) error) error {
	next, err := os.OpenFile(path+".new", os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%w: if no other command is running, remove %s.new", ErrBusy, path)
	}
	if err != nil {
		return err
	}
	err = errors.Join(write(next, path, change), next.Close())
	if err == nil {
		err = os.Rename(next.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(next.Name()))
	}
	return syncDir(filepath.Dir(path))
}

// write puts the changed ring of path into next.
func write(next *os.File, path string, change func(*Ring) error) error {
	r, err := Read(path)
	if errors.Is(err, fs.ErrNotExist) {
		r, err = &Ring{}, nil
	}
	if err != nil {
		return err
	}
	if err := change(r); err != nil {
		return err
	}
	if _, err := next.Write(r.Encode()); err != nil {
		return err
	}
	return next.Sync()
}

func syncDir(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
