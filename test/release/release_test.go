//go:build release

package release

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/runnel-io/runnel/internal/testenv"
)

// releasedCommit is the last release. Every test in this package compares the
// working tree with it.
const releasedCommit = "00351e0e5df2d809e49df0ae0f30f1a2f9b55a54"

// root is the root of the working tree.
const root = "../.."

// scratch holds the released source tree and the binaries until the tests end.
var scratch string

func TestMain(m *testing.M) {
	var err error
	if scratch, err = os.MkdirTemp("", "runnel-release-"); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	defer os.RemoveAll(scratch)
	testenv.Parallelism(4) // The tests mostly wait for processes.
	m.Run()
}

// Each of these returns a path. The first test that needs one creates it.
var (
	currentTree   = shared(func() (string, error) { return root, trackSources() })
	currentBinary = shared(func() (string, error) {
		path, err := testenv.Binary(scratch)
		return path, errors.Join(err, trackSources())
	})

	extractRelease = sync.OnceValues(func() (string, error) {
		dir := filepath.Join(scratch, "released")
		return dir, extract(root, releasedCommit, dir)
	})
	releasedTree   = shared(extractRelease)
	releasedBinary = shared(func() (string, error) {
		tree, err := extractRelease()
		if err != nil {
			return "", err
		}
		return build(tree, filepath.Join(scratch, "runnel-released"))
	})
)

// shared returns a function that calls create once, and fails every test that
// needs the result if create failed.
func shared(create func() (string, error)) func(testing.TB) string {
	once := sync.OnceValues(create)
	return func(t testing.TB) string {
		t.Helper()
		path, err := once()
		if err != nil {
			t.Fatal(err)
		}
		return path
	}
}

// trackSources lists every source directory. The go command caches a test's result
// by the files that the test process reads, and does not see what its child
// processes read. Without this, a cached pass could hide an incompatible change.
func trackSources() error {
	return filepath.WalkDir(root, func(_ string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() && slices.Contains([]string{".git", "bin", "node_modules"}, entry.Name()) {
			return fs.SkipDir
		}
		return err
	})
}

// build builds the binary of a source tree and returns its path, out.
func build(tree, out string) (string, error) {
	_, err := runGo(tree, "build", "-o", out, "./cmd/runnel")
	return out, err
}

// runGo runs a go command in a source tree and returns its output. It uses the
// compiler flags of the shipped binary, so that all trees share one set of
// compiled dependencies in the build cache.
func runGo(tree, command string, args ...string) ([]byte, error) {
	var stderr bytes.Buffer
	cmd := exec.Command("go", append([]string{command, "-trimpath", "-buildvcs=false", "-tags", "grpcnotrace"}, args...)...)
	cmd.Dir, cmd.Stderr = tree, &stderr
	cmd.Env = append(cmd.Environ(), "CGO_ENABLED=0")
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go %s in %s: %w\n%s", command, tree, err, &stderr)
	}
	return out, nil
}

// extract writes the tree of a commit to dir.
func extract(repository, commit, dir string) error {
	var archive, stderr bytes.Buffer
	git := exec.Command("git", "-C", repository, "archive", commit)
	git.Stdout, git.Stderr = &archive, &stderr
	if err := git.Run(); err != nil {
		return fmt.Errorf("cannot read the released commit %s from git: %w: %s\n"+
			`these tests need the repository's history; in a shallow clone, run "git fetch --unshallow"`,
			commit, err, bytes.TrimSpace(stderr.Bytes()))
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	tar := exec.Command("tar", "-x", "-f", "-", "-C", dir)
	tar.Stdin = &archive
	if out, err := tar.CombinedOutput(); err != nil {
		return fmt.Errorf("extract commit %s: %w\n%s", commit, err, out)
	}
	return nil
}

func TestMissingHistoryIsExplained(t *testing.T) {
	t.Parallel()
	empty := t.TempDir()
	if out, err := exec.Command("git", "init", empty).CombinedOutput(); err != nil {
		t.Fatalf("git init: %v\n%s", err, out)
	}
	err := extract(empty, releasedCommit, t.TempDir())
	if err == nil || !strings.Contains(err.Error(), "git fetch --unshallow") {
		t.Errorf("got %v, want an error that explains how to get the history", err)
	}
}

// breaks lists incompatible changes, one sentence each.
type breaks []string

func (b *breaks) addf(format string, args ...any) { *b = append(*b, fmt.Sprintf(format, args...)) }

func (b breaks) String() string {
	return strings.Join(slices.Compact(slices.Sorted(slices.Values(b))), "\n")
}

// wantNone fails the test if there are incompatible changes.
func (b breaks) wantNone(t *testing.T) {
	t.Helper()
	if len(b) > 0 {
		t.Errorf("incompatible with release %.7s:\n%s", releasedCommit, b)
	}
}

// want fails the test unless a change contains text. If text is empty, there
// must be no changes.
func (b breaks) want(t *testing.T, text string) {
	t.Helper()
	if text == "" && len(b) > 0 {
		t.Errorf("a compatible change was reported:\n%s", b)
	}
	if !strings.Contains(b.String(), text) {
		t.Errorf("%q was not reported; got:\n%s", text, b)
	}
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func writeFile(t testing.TB, path, text string) {
	t.Helper()
	check(t, os.MkdirAll(filepath.Dir(path), 0o700))
	check(t, os.WriteFile(path, []byte(text), 0o600))
}
