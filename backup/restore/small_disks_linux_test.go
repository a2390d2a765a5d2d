package restore_test

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/backup/restore"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/storage"
)

// inMountNamespace runs a test in a child process that may mount file systems of its own.
func inMountNamespace(t *testing.T, test func(*testing.T)) {
	const child = "RUNNEL_TEST_IN_MOUNT_NAMESPACE"
	if os.Getenv(child) != "" {
		testnet.Simulate(t, test)
		return
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.run=^"+t.Name()+"$")
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), child+"=1"), t.Output(), t.Output()
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:  syscall.CLONE_NEWUSER | syscall.CLONE_NEWNS,
		UidMappings: []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}},
		GidMappings: []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}},
	}
	if err := cmd.Start(); err != nil {
		if os.Getenv("CI") != "" {
			t.Fatalf("CI must provide user namespaces: %v", err)
		}
		t.Skipf("this test needs user namespaces: %v", err)
	}
	noError(t, cmd.Wait())
}

// smallDisks mounts file systems that have spareMiB above the store's reserve.
func smallDisks(t *testing.T, n, spareMiB int) []string {
	const reserveMiB = 272
	dirs := tempDirs(t, n)
	for _, dir := range dirs {
		noError(t, syscall.Mount("tmpfs", dir, "tmpfs", 0, fmt.Sprintf("size=%dm", reserveMiB+spareMiB)))
		t.Cleanup(func() { noError(t, syscall.Unmount(dir, syscall.MNT_DETACH)) })
	}
	return dirs
}

// The backup has 120 MiB, and a disk has space for 105. No node can ever hold everything.
func TestBackupLargerThanAnyDisk(t *testing.T) {
	testenv.IntegrationOnly(t)
	testenv.Slow(t)
	inMountNamespace(t, func(t *testing.T) {
		old, l, to := start(t, 1, t.TempDir(), withGroups(12)), newLedger(), backup.Dir(t.TempDir())
		old.create(t, "s", 12)
		noError(t, old.put(t.Context(), l, "s", "s", 120*16, 64<<10))
		cfg := restore.Config{From: to, Manifest: old.backup(t, to), Random: rand.Reader, Now: time.Now}
		old.stop(t)
		works := func(c *cluster, replicas int) {
			t.Helper()
			c.waitReplicated(t, replicas)
			time.Sleep(20 * time.Second) // for the controller to rebalance
			c.wantRecords(t, "s", l)
			name := rand.Text()
			c.create(t, name, 12)
			noError(t, c.put(t.Context(), l, name, name, 200, 100))
			c.wantRecords(t, name, l)
			c.stop(t)
		}

		dirs := smallDisks(t, 3, 105)
		var warning error
		whole := cfg
		whole.Dir, whole.Warn = dirs[0], func(err error) { warning = err }
		if _, err := restore.Run(t.Context(), whole); !errors.Is(err, storage.ErrDiskFull) || !errors.Is(warning, restore.ErrNoSpace) {
			t.Fatalf("a restore onto one disk returned %v after the warning %v", err, warning)
		}
		whole.Part, whole.Parts = 1, 1
		if _, err := restore.Run(t.Context(), whole); !errors.Is(err, restore.ErrNoSpace) || !strings.Contains(err.Error(), "--part 1/2") {
			t.Fatalf("a part that is too large: %v", err)
		}
		restoreParts(t, cfg, dirs)
		wantStartError(t, "do not fit on 3 nodes", dirs)
		works(startIn(t, dirs, withReplicas(1)), 1)

		dirs = smallDisks(t, 7, 105)
		restoreParts(t, cfg, dirs[:3])
		works(startIn(t, dirs[:5]), 3)

		recoverParts(t, dirs[2:5]) // the first two nodes are lost
		works(startIn(t, dirs[2:]), 3)
	})
}
