//go:build faults

package java

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/runnel-io/runnel/delivery/deliverytest"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// patience is for what takes seconds on a machine that has nothing else to do.
const patience = 5 * time.Minute

func patient(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	return ctx
}

// with are the arguments of a JVM that has the jars of a program. It starts quickly rather than runs so.
func with(t *testing.T, program string, args ...string) []string {
	t.Helper()
	jars := absolute(t, filepath.Join("..", "..", "..", "bin", "java", program))
	if _, err := os.Stat(filepath.Join(jars, "pom.xml")); err != nil {
		t.Fatalf("%s is not installed: run test/delivery/java/install.sh", program)
	}
	return append([]string{"-cp", filepath.Join(jars, "*"), "-Xmx1g", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData"}, args...)
}

func absolute(t *testing.T, path string) string {
	t.Helper()
	path, err := filepath.Abs(path)
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// run runs a JVM to its end.
func run(t *testing.T, args []string) {
	t.Helper()
	if out, err := exec.CommandContext(patient(t), "java", args...).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

// eventually asks until there is no error.
func eventually(t *testing.T, ask func(ctx context.Context) error) {
	t.Helper()
	ctx := patient(t)
	if err := testenv.Poll(ctx, func() error { return ask(ctx) }); err != nil {
		t.Fatal(err)
	}
}

func mustTake(t *testing.T, d destination.Destination, texts []string) {
	t.Helper()
	if failed, err := d.Deliver(patient(t), deliverytest.Batch(texts)); err != nil || len(failed) > 0 {
		t.Fatalf("%v, %d of %d records failed: %.500v", err, len(failed), len(texts), fmt.Sprint(failed))
	}
}

func mustHave(t *testing.T, s deliverytest.Sink, want []string) {
	t.Helper()
	if got := s.Arrived(t); !slices.Equal(got, want) {
		t.Errorf("%d records have arrived, want %d: %.500s", len(got), len(want), fmt.Sprint(got))
	}
}
