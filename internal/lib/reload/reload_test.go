package reload

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

func TestFilesAreFollowed(t *testing.T) {
	name := filepath.Join(t.TempDir(), "file")
	write := func(text string) {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	loads := 0
	load := func() (string, error) {
		loads++
		b, err := os.ReadFile(name)
		if string(b) == "half of" {
			err = errors.New("not whole")
		}
		return string(b), err
	}
	log := slog.New(slog.DiscardHandler)
	if _, err := New(log, load, name); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("a missing file: %v", err)
	}
	write("a")
	f, err := New(log, load, name)
	if err != nil {
		t.Fatal(err)
	}
	loads = 0
	for _, step := range []struct {
		write, want string
		loads       int
	}{{"", "a", 0}, {"half of", "a", 1}, {"", "a", 1}, {"the other", "the other", 2}} {
		if step.write != "" {
			write(step.write)
		}
		if got := f.Current(); got != step.want || loads != step.loads {
			t.Errorf("after %q: %q, loaded %d times; want %+v", step.write, got, loads, step)
		}
	}
}

// TestFilesAreTriedAgain has files that are sound and could not be read once.
func TestFilesAreTriedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		name := filepath.Join(t.TempDir(), "file")
		if err := os.WriteFile(name, []byte("a"), 0o600); err != nil {
			t.Fatal(err)
		}
		var refused error
		loads := 0
		f, err := New(slog.New(slog.DiscardHandler), func() (string, error) {
			loads++
			b, err := os.ReadFile(name)
			return string(b), errors.Join(err, refused)
		}, name)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte("the other"), 0o600); err != nil {
			t.Fatal(err)
		}
		refused, loads = errors.New("too many open files"), 0
		for range 100 {
			if got := f.Current(); got != "a" || loads != 1 {
				t.Fatalf("%q, loaded %d times", got, loads)
			}
		}
		refused = nil
		time.Sleep(retryAfter)
		for range 100 {
			if got := f.Current(); got != "the other" || loads != 2 {
				t.Fatalf("%q, loaded %d times", got, loads)
			}
		}
	})
}
