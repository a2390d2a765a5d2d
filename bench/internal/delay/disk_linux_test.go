package delay

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func syncTwice(t *testing.T) {
	f, err := os.Create(filepath.Join(t.TempDir(), "file"))
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(f.Sync(), unix.Fdatasync(int(f.Fd())), f.Close()); err != nil {
		t.Fatal(err)
	}
}

func TestOnlyTheChildsSyncsAreDelayed(t *testing.T) {
	if os.Getenv("DELAY_TEST_CHILD") != "" {
		syncTwice(t)
		return
	}
	d := &Disk{Delay: time.Millisecond}
	defer d.Close()
	child := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	child.Env = append(os.Environ(), "DELAY_TEST_CHILD=1")
	if err := d.Start(child); errors.Is(err, unix.EINVAL) || errors.Is(err, unix.EBUSY) {
		t.Skip(err) // The kernel is too old, or a container already listens to this process's filter.
	} else if err != nil {
		t.Fatal(err)
	}
	syncTwice(t)
	if err := child.Wait(); err != nil {
		t.Fatal(err)
	}
	if total, err := d.Total(); err != nil || total.Count != 2 {
		t.Errorf("%d syncs were delayed, want 2: %v", total.Count, err)
	}
}
