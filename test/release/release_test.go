//go:build release

package release

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// release is a released commit, and the newest format version that it supports.
type release struct {
	commit string
	format uint32
}

var (
	firstRelease  = release{"00351e0e5df2d809e49df0ae0f30f1a2f9b55a54", 3}
	secondRelease = release{"f15e0d6d7c037c67192934082bdbc3a193f77b25", 5}
	thirdRelease  = release{"7b90a02b0223dd0ae16e4ce4d6a5d225988e8723", 6}

	lastRelease = thirdRelease

	// allReleases is ordered from the newest to the oldest.
	allReleases = []release{thirdRelease, secondRelease, firstRelease}
)

func (r release) String() string { return r.commit[:7] }

// hasServices reports whether the release has tiered storage and the services that keep their
// state in the key-value store.
func (r release) hasServices() bool { return r.format >= 5 }

// compresses reports whether the release stores compressed blocks.
func (r release) compresses() bool { return r.format >= 6 }

// movesShards reports whether the release can move a shard to another Raft group.
func (r release) movesShards() bool { return r.format >= 6 }

// checkedReleases returns the last release, or all of them if RUNNEL_FULL is set and -short is not.
func checkedReleases() []release {
	if testing.Short() {
		return []release{lastRelease}
	}
	return testenv.Size([]release{lastRelease}, allReleases)
}

// forEachRelease runs a parallel subtest for each of checkedReleases, named after its commit.
func forEachRelease(t *testing.T, test func(*testing.T, release)) {
	forEachReleaseSince(t, firstRelease, test)
}

// forEachReleaseSince is forEachRelease without the releases before oldest.
func forEachReleaseSince(t *testing.T, oldest release, test func(*testing.T, release)) {
	t.Parallel()
	for _, r := range checkedReleases() {
		if slices.Index(allReleases, r) > slices.Index(allReleases, oldest) {
			continue
		}
		t.Run(r.String(), func(t *testing.T) {
			t.Parallel()
			test(t, r)
		})
	}
}

// root is the root of the working tree.
const root = "../.."

// scratch holds the binaries of the working tree until the tests end.
var scratch string

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == runtimeArgument {
		fmt.Fprintln(os.Stderr, serveFunction())
		os.Exit(1)
	}
	var err error
	if scratch, err = os.MkdirTemp("", "runnel-release-"); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	defer os.RemoveAll(scratch)
	testenv.Parallelism(8) // The tests mostly wait for processes, and the longest must not start last.
	m.Run()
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
		t.Errorf("incompatible with the release:\n%s", b)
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
