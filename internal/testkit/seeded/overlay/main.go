// Command overlay writes the files with which `go test -overlay` builds a runtime that leaves nothing to
// chance, for package seeded. The installed Go is read, never changed.
//
//	go run ./internal/testkit/seeded/overlay DIRECTORY
//
// The overlay is DIRECTORY/overlay.json. If Go has changed where a patch goes, it says which.
// A Go that was downloaded into the module cache takes no overlay: install one.
package main

import (
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// added is a new file of the runtime, with all that the patches call.
//
//go:embed runtime.go.txt
var added string

// A patch replaces text that is in a file of the standard library exactly once.
type patch struct{ file, old, new string }

var patches = []patch{
	// The keys of hashes and the place of the heap.
	{"runtime/rand.go", "globalRand.state.Init(*seed)", "globalRand.state.Init([32]byte{})"},
	// One thread draws all chances. Another would be started, or not, while packages are initialized.
	{"runtime/proc.go", "func dolockOSThread() {", "func dolockOSThread() {\nif seeded { return }"},
	// What looks at real time: the thread that preempts, and mutexes that starve.
	{"runtime/proc.go", "if haveSysmon {", "if seededInit(); !seeded {"},
	{"runtime/sema.go", "func internal_sync_nanotime() int64 {", "func internal_sync_nanotime() int64 {\nif seeded { return 1 }"},
	// In their place the seed says who goes on, and who is interrupted.
	{"runtime/proc.go", "if !haveSysmon && next {", "if seeded {"},
	{"runtime/proc.go", "pp.runq[t%uint32(len(pp.runq))].set(gp)\n\t\tatomic.StoreRel", "pp.runq[t%uint32(len(pp.runq))].set(gp)\nseededShuffle(pp, h, t)\natomic.StoreRel"},
	{"sync/mutex.go", "\tisync \"internal/sync\"", "\tisync \"internal/sync\"\n\"runtime\""},
	{"sync/mutex.go", "\tm.mu.Lock()", "runtime.SeededYield()\nm.mu.Lock()"},
}

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "overlay:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) != 1 {
		return errors.New("name the directory to write to")
	}
	dir, err := filepath.Abs(args[0])
	if err != nil {
		return err
	}
	root, err := exec.Command("go", "env", "GOROOT").Output()
	if err != nil {
		return fmt.Errorf("go env GOROOT: %w", err)
	}
	source := filepath.Join(strings.TrimSpace(string(root)), "src")
	files, err := patched(source)
	if err != nil {
		return err
	}
	return write(dir, source, files)
}

// patched is the text of each file that differs from those below source.
func patched(source string) (map[string]string, error) {
	files := map[string]string{"runtime/seeded.go": added}
	for _, p := range patches {
		if files[p.file] == "" {
			text, err := os.ReadFile(filepath.Join(source, p.file))
			if err != nil {
				return nil, err
			}
			files[p.file] = string(text)
		}
		if n := strings.Count(files[p.file], p.old); n != 1 {
			return nil, fmt.Errorf("%s of this Go has %q %d times, not once: the patch needs an update", p.file, p.old, n)
		}
		files[p.file] = strings.Replace(files[p.file], p.old, p.new, 1)
	}
	return files, nil
}

func write(dir, source string, files map[string]string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	replace := map[string]string{}
	for name, text := range files {
		// Not *.go: the directory may be inside the module.
		path := filepath.Join(dir, strings.ReplaceAll(name, "/", "_")+".txt")
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			return err
		}
		replace[filepath.Join(source, name)] = path
	}
	overlay, err := json.Marshal(struct{ Replace map[string]string }{replace})
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "overlay.json"), overlay, 0o644)
}
