// Package testenv tells a test which size of test run it is part of.
//
//	go test ./...                                   quick tests at small sizes; needs only Go
//	go test -tags integration ./...                 adds real servers, terminals and long waits
//	RUNNEL_FULL=1 go test -tags integration ./...   the same at full sizes
//
// Only tests and test helpers import it.
package testenv

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
)

const module = "github.com/runnel-io/runnel"

// Size returns full if RUNNEL_FULL is set, and small otherwise.
func Size[T any](small, full T) T {
	if os.Getenv("RUNNEL_FULL") != "" {
		return full
	}
	return small
}

// Integration reports whether the test binary was built with the integration tag. It is read from the
// binary, so that the packages that import this one are compiled once for all tiers.
var Integration = hasBuildTag("integration")

func hasBuildTag(tag string) bool {
	info, ok := debug.ReadBuildInfo()
	return ok && slices.ContainsFunc(info.Settings, func(s debug.BuildSetting) bool {
		return s.Key == "-tags" && slices.Contains(strings.Split(s.Value, ","), tag)
	})
}

// IntegrationOnly skips the test unless the build has the integration tag. It is for a test that
// shares its file with quick tests; a whole file takes a build constraint instead.
func IntegrationOnly(t testing.TB) {
	t.Helper()
	if !Integration {
		t.Skip("needs -tags integration")
	}
}

// Missing ends a test whose server or program is not installed. With the integration tag the test
// fails, because a skip would pass without proving anything. Otherwise it is skipped, as it is in
// another module that gets here through delivery/deliverytest and has a tag of the same name.
func Missing(t testing.TB, program, install string) {
	t.Helper()
	if Integration && inRunnelModule() {
		t.Fatalf("%s is not installed: %s", program, install)
	}
	t.Skipf("%s is not installed: %s", program, install)
}

func inRunnelModule() bool {
	info, ok := debug.ReadBuildInfo()
	return !ok || info.Main.Path == "" || info.Main.Path == module
}

// Binary returns the path of a runnel binary. Without extra build tags that is $RUNNEL_BINARY, if
// set. Otherwise it builds one in dir, with the release flags so that the build cache is shared.
func Binary(dir string, tags ...string) (string, error) {
	if path := os.Getenv("RUNNEL_BINARY"); path != "" && len(tags) == 0 {
		if !filepath.IsAbs(path) {
			return "", fmt.Errorf("RUNNEL_BINARY=%s is not an absolute path: each test runs in its package's directory", path)
		}
		return path, nil
	}
	path := filepath.Join(dir, strings.Join(append([]string{"runnel"}, tags...), "-"))
	cmd := exec.Command("go", "build", "-trimpath", "-tags", strings.Join(append([]string{"grpcnotrace"}, tags...), ","),
		"-o", path, module+"/cmd/runnel")
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build %s: %w\n%s", filepath.Base(path), err, out)
	}
	return path, nil
}

// Parallelism lets at least n parallel tests run at once, unless -parallel is given. Go's default
// is one per core, which is too few for tests that mostly wait. Call it from TestMain.
//
// It does nothing under the race detector. There a cluster in one process keeps much of a core busy,
// and more clusters than cores starve each other until their leaders lose their leases.
func Parallelism(n int) {
	if !raceDetector {
		setDefault("test.parallel", max(n, runtime.GOMAXPROCS(0)))
	}
}

// PropertyChecks sets how many cases each rapid property tries, unless -rapid.checks is given or
// the run is full size. Call it from TestMain. It includes SeedProperties.
func PropertyChecks(small int) {
	SeedProperties()
	if Size(true, false) && os.Getenv("RAPID_CHECKS") == "" {
		setDefault("rapid.checks", small)
	}
}

// setDefault sets a flag before the command line is parsed, so the command line overrides it.
func setDefault(name string, value any) {
	if err := flag.Set(name, fmt.Sprint(value)); err != nil {
		panic(err)
	}
}
