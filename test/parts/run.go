package main

import (
	"cmp"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

const (
	// partBudget is how long a part may take on two cores. Exceeding it is reported but is no failure,
	// because the time depends on the machine.
	partBudget = 20 * time.Minute
	// failureLines is how much of a failed part's output is repeated.
	failureLines = 40
)

// runParts runs one part after another, even if some fail, and writes the output of each to a file in logDir.
func runParts(selected []part, packages packageSet, logDir string, out io.Writer) error {
	if err := os.MkdirAll(logDir, 0o755); err != nil {
		return err
	}
	// One number for the whole run, so that RUNNEL_SEED can repeat any part of it.
	seed := os.Getenv("RUNNEL_SEED")
	if seed == "" {
		seed = fmt.Sprint(1 + rand.Uint64N(1<<62))
	}
	var summary, failed []string
	for _, p := range selected {
		log := filepath.Join(logDir, p.name+".log")
		fmt.Fprintf(out, "=== %s started with RUNNEL_SEED=%s; its output is in %s\n", p.name, seed, log)
		began := time.Now()
		err := p.run(packages, seed, log)
		line := p.resultLine(err, time.Since(began))
		if err != nil {
			failed = append(failed, p.name)
			fmt.Fprintln(out, lastLines(log, failureLines), err)
		}
		fmt.Fprintln(out, line)
		summary = append(summary, line)
	}
	fmt.Fprintf(out, "=== summary\n%s\n", strings.Join(summary, "\n"))
	if len(failed) > 0 {
		return fmt.Errorf("%d of %d failed; repeat them with: RUNNEL_SEED=%s make test-all PARTS='%s'",
			len(failed), len(selected), seed, strings.Join(failed, " "))
	}
	return nil
}

func (p part) run(packages packageSet, seed, logFile string) error {
	log, err := os.Create(logFile)
	if err != nil {
		return err
	}
	defer log.Close()
	var dirs []string
	for _, dir := range packages.matching(p.packages) {
		dirs = append(dirs, "./"+dir)
	}
	cmd := exec.Command("bash", "-euo", "pipefail", "-c", p.command)
	cmd.Env = append(os.Environ(), "RUNNEL_SEED="+seed, "PACKAGES="+strings.Join(dirs, " "))
	cmd.Stdout, cmd.Stderr = log, log
	return cmd.Run()
}

func (p part) resultLine(err error, took time.Duration) string {
	result := "passed"
	if err != nil {
		result = "FAILED"
	}
	line := fmt.Sprintf("=== %s %s in %v", p.name, result, took.Round(time.Second))
	if budget := cmp.Or(p.budget, partBudget); took > budget {
		line += fmt.Sprintf(", over its budget of %v: split it", budget)
	}
	return line
}

func lastLines(file string, count int) string {
	text, _ := os.ReadFile(file) // without a log, the part's error says why
	lines := strings.SplitAfter(string(text), "\n")
	return strings.Join(lines[max(0, len(lines)-count):], "")
}
