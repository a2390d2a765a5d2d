package function

import (
	"context"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// asNode has this program be a node that calls a function of that directory.
const asNode = "RUNNEL_TEST_NODE"

func callOnce(dir string) error {
	d, err := Open(Config{Dir: dir, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		return err
	}
	_, err = d.Invoke(context.Background(), theFunction, nil)
	return err
}

// Nothing is left of a node that is killed, not even a function that never asks its Runtime API.
func TestFunctionsEndWithTheNode(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux does that")
	}
	dir := t.TempDir()
	begun := filepath.Join(dir, "pid")
	program(t, filepath.Join(dir, "upper"), "echo $$ >new; mv new pid; exec sleep 1000")
	node := exec.Command(os.Args[0])
	node.Env = append(os.Environ(), asNode+"="+dir)
	node.Stdout, node.Stderr = t.Output(), t.Output()
	if err := node.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = node.Process.Kill() }() // unless it is dead
	var text []byte
	testenv.EventuallyNoError(t, "the function has started", func() (err error) {
		text, err = os.ReadFile(begun)
		return err
	})
	pid := strings.TrimSpace(string(text))
	if !alive(t, pid) {
		t.Fatal("the function does not run")
	}
	if err := node.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = node.Wait() // it was killed
	testenv.Eventually(t, "process "+pid+" has ended", func() bool { return !alive(t, pid) })
}
