//go:build release

package release

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestProtobuf(t *testing.T) {
	forEachRelease(t, func(t *testing.T, r release) {
		diffProtobuf(t, r.source(t), currentSource(t)).wantNone(t)
	})
}

func TestProtobufFindsPlantedBreaks(t *testing.T) {
	t.Parallel()
	const old = `syntax = "proto3"; package p; message M { string name = 1; } service S { rpc Get(M) returns (M); }`
	config, err := os.ReadFile(filepath.Join(root, "buf.yaml"))
	check(t, err)
	module := func(t *testing.T, source string) string {
		dir := t.TempDir()
		writeFile(t, filepath.Join(dir, "buf.yaml"), string(config))
		writeFile(t, filepath.Join(dir, "proto", "p.proto"), source)
		return dir
	}
	for _, c := range []struct{ name, from, to, want string }{
		{"field added", "= 1;", "= 1; bool more = 2;", ""},
		{"field renumbered", "= 1;", "= 2;", `field "1" with name "name" on message "M" was deleted`},
		{"field type changed", "string", "int64", `changed type from "string" to "int64"`},
		{"method renamed", "Get", "Fetch", `RPC "Get" on service "S" was deleted`},
	} {
		t.Run(c.name, func(t *testing.T) {
			diffProtobuf(t, module(t, old), module(t, strings.Replace(old, c.from, c.to, 1))).want(t, c.want)
		})
	}
}

// diffProtobuf runs "buf breaking" on two source trees, with the rules in the
// new tree's buf.yaml.
func diffProtobuf(t *testing.T, old, new string) breaks {
	t.Helper()
	buf := filepath.Join(root, "console", "node_modules", ".bin", "buf") // "make test-release" installs it
	out, err := exec.Command(buf, "breaking", new, "--against", old).CombinedOutput()
	const foundBreaks = 100 // buf's exit code
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == foundBreaks {
		return strings.Split(strings.TrimSpace(string(out)), "\n")
	}
	if err != nil {
		t.Fatalf("buf breaking: %v\n%s", err, out)
	}
	return nil
}
