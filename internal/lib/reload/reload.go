// Package reload keeps what was read from files, such as certificates, as current as the
// files are.
package reload

import (
	"log/slog"
	"os"
	"slices"
	"sync"
	"time"
)

// Files is a value that is made of files. Any goroutine may use it.
type Files[T any] struct {
	names []string
	load  func() (T, error)
	log   *slog.Logger

	mu     sync.Mutex
	value  T
	stamps []stamp // of the files that value is made of
	failed []stamp // of the last ones that could not be used
	again  time.Time
}

// retryAfter is how soon files that could not be used are tried again, unless they change
// before: what failed may have been the reading.
const retryAfter = 10 * time.Second

// stamp changes when a file does.
type stamp struct {
	at   time.Time
	size int64
}

// New loads the value that is made of the files of these names. log hears when they have
// changed.
func New[T any](log *slog.Logger, load func() (T, error), names ...string) (*Files[T], error) {
	f := &Files[T]{names: names, load: load, log: log}
	f.stamps = f.look()
	var err error
	f.value, err = load()
	return f, err
}

func (f *Files[T]) look() []stamp {
	stamps := make([]stamp, len(f.names))
	for i, name := range f.names {
		if info, err := os.Stat(name); err == nil {
			stamps[i] = stamp{info.ModTime(), info.Size()}
		}
	}
	return stamps
}

// Current is the value of the files as they are. If they can not be read, perhaps because
// somebody is just replacing them, it is that of the last ones that could be.
func (f *Files[T]) Current() T {
	f.mu.Lock()
	defer f.mu.Unlock()
	now := f.look()
	if slices.Equal(now, f.stamps) || slices.Equal(now, f.failed) && time.Now().Before(f.again) {
		return f.value
	}
	value, err := f.load()
	if err != nil {
		f.failed, f.again = now, time.Now().Add(retryAfter)
		f.log.Warn("cannot reload changed files; the previous contents stay in use", "files", f.names, "error", err)
		return f.value
	}
	f.log.Info("reloaded changed files", "files", f.names)
	f.value, f.stamps = value, now
	return value
}
