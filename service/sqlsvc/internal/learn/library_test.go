//go:build real

package learn

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// libraryResults is scenario.results by AWS's library.
func libraryResults(t *testing.T, s scenario, seed int) (results [][]float64) {
	t.Helper()
	const root = "../../../../"
	const jar = root + "bin/real/randomcutforest/randomcutforest-core.jar"
	if _, err := os.Stat(jar); err != nil {
		t.Fatal("the library is not installed: run test/real/randomcutforest/install.sh")
	}
	var input bytes.Buffer
	for _, p := range s.points() {
		fmt.Fprintln(&input, strings.Trim(fmt.Sprint(p), "[]"))
	}
	c := s.config
	cmd := exec.CommandContext(t.Context(), "java", "-cp", jar, "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", root+"test/real/randomcutforest/Oracle.java")
	cmd.Args = append(cmd.Args, strings.Fields(fmt.Sprint(seed, len(c.Columns), c.Trees, c.SampleSize, c.TimeDecay, c.Shingle))...)
	cmd.Stdin, cmd.Stderr = &input, os.Stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	for line := range bytes.Lines(out) {
		var result []float64
		if err := json.Unmarshal(line, &result); err != nil {
			t.Fatal(err)
		}
		results = append(results, result)
	}
	return results[c.SampleSize:]
}

// Both forests are random, so the yardstick is how far the library is from itself with another seed.
func TestAgreesWithLibrary(t *testing.T) {
	distance := func(a, b [][]float64, field int) (mean float64) {
		for i := range a {
			mean += math.Abs(a[i][field]-b[i][field]) / float64(len(a))
		}
		return mean
	}
	for _, s := range scenarios {
		t.Run(s.name, func(t *testing.T) {
			ours, theirs, reseeded := s.results(t), libraryResults(t, s, 1), libraryResults(t, s, 2)
			for field := range ours[0] {
				if got, noise := distance(ours, theirs, field), distance(reseeded, theirs, field); got > 2*noise+0.005 {
					t.Errorf("field %d differs by %.4f on average, but by %.4f between two seeds of the library", field, got, noise)
				}
			}
			t.Logf("scores differ by %.4f, seeds by %.4f; means %.3f, library %.3f", distance(ours, theirs, 0), distance(reseeded, theirs, 0), s.means(ours), s.means(theirs))
			s.checkMeans(t, theirs, 0.002)
		})
	}
}

// A large forest has little noise, which exposes a bias that TestAgreesWithLibrary would tolerate.
func TestNoBiasAgainstLibrary(t *testing.T) {
	s := scenarios[1]
	s.config.Trees = 1000
	s.library = s.means(libraryResults(t, s, 1))
	results := s.results(t)
	t.Logf("means %.3f, library %.3f", s.means(results), s.library)
	s.checkMeans(t, results, 0.015)
}
