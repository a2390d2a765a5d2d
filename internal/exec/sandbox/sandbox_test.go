package sandbox

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// TestMain lets the test binary play the child, and a parent that is killed.
func TestMain(m *testing.M) {
	if len(os.Args) != 4 || os.Args[1] != "play" {
		os.Exit(m.Run())
	}
	var err error
	switch target := os.Args[3]; os.Args[2] {
	case "read":
		_, err = os.ReadFile(target)
	case "write":
		err = os.WriteFile(target, nil, 0o600)
	case "dial":
		_, err = net.Dial("tcp", target)
	case "getenv":
		if os.Getenv(target) == "" {
			err = os.ErrNotExist
		}
	case "parent":
		cmd := play("sleep", "")
		cmd.Stdout = os.Stdout
		p, err := Start(cmd, policy("", ""))
		fmt.Println(err)
		_, _ = io.ReadAll(os.Stdin)
		runtime.KeepAlive(p)
	case "allocate", "fill-file": // the target is a number of MiB
		mib, _ := strconv.Atoi(target)
		var held any
		if os.Args[2] == "allocate" {
			held = bytes.Repeat([]byte{1}, mib<<20)
		} else if file, err := os.CreateTemp("/dev/shm", ""); err == nil && os.Remove(file.Name()) == nil {
			held = file
			_, _ = file.Write(make([]byte, mib<<20)) // pages that are only read take no memory
		}
		defer runtime.KeepAlive(held)
		fallthrough
	case "sleep":
		fmt.Println(nil)
		time.Sleep(time.Hour)
	}
	fmt.Println(err)
}

func play(role, target string) *exec.Cmd {
	self, _ := os.Executable()
	return exec.Command(self, "play", role, target)
}

func policy(read, write string) Policy {
	return Policy{
		Execute: []string{play("", "").Path, "/lib", "/lib64", "/usr/lib"},
		Read:    []string{read, "/proc"}, Write: write, DataBytes: 1 << 60, FileBytes: 1 << 20,
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestPolicy(t *testing.T) {
	if !RestrictsFiles() {
		if runtime.GOOS != "linux" {
			t.Skip("Landlock exists only on Linux")
		}
		testenv.Missing(t, "Landlock", "use Linux 5.13 or later with Landlock enabled")
	}
	t.Setenv("CANARY", "secret")
	dir, work := t.TempDir(), t.TempDir()
	input, canary, link := filepath.Join(dir, "input"), filepath.Join(dir, "canary"), filepath.Join(work, "link")
	must(t, os.WriteFile(input, nil, 0o600))
	must(t, os.WriteFile(canary, nil, 0o600))
	must(t, os.Symlink(canary, link))
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer listener.Close()
	for _, c := range []struct{ role, target, want string }{
		{"read", input, "<nil>"},
		{"write", filepath.Join(work, "new"), "<nil>"},
		{"read", canary, "permission denied"},
		{"read", link, "permission denied"},
		{"write", input, "permission denied"},
		{"write", filepath.Join(dir, "new"), "permission denied"},
		{"dial", listener.Addr().String(), "not permitted"},
		{"getenv", "CANARY", "does not exist"},
	} {
		cmd := play(c.role, c.target)
		out, err := cmd.StdoutPipe()
		must(t, err)
		p, err := Start(cmd, policy(input, work))
		must(t, err)
		if got, _ := bufio.NewReader(out).ReadString('\n'); !strings.Contains(got, c.want) {
			t.Errorf("%s %s: %q, want %q", c.role, c.target, got, c.want)
		}
		_ = p.Stop()
		must(t, os.WriteFile(canary, nil, 0o600)) // the parent is not restricted
	}
}

func TestChildDiesWithParent(t *testing.T) {
	parent := play("parent", "")
	_, err := parent.StdinPipe()
	must(t, err)
	pipe, err := parent.StdoutPipe()
	must(t, err)
	must(t, parent.Start())
	defer parent.Wait()
	must(t, pipe.(*os.File).SetReadDeadline(time.Now().Add(2*time.Minute)))
	out := bufio.NewReader(pipe)
	for range 2 { // one line from each process
		if line, _ := out.ReadString('\n'); line != "<nil>\n" {
			_ = parent.Process.Kill()
			t.Fatalf("start: %q", line)
		}
	}
	must(t, parent.Process.Kill())
	_, err = io.ReadAll(out) // ends only when the child, which holds the pipe too, is gone
	must(t, err)
}
