//go:build faults

package faults

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/processes"
)

// node is one run of "runnel dev".
type node = processes.Node

func launch(t *testing.T, program, dir string) *node {
	t.Helper()
	n := processes.NewDev(t, processes.Program{Binary: program})
	n.Dir = dir
	n.Launch()
	return n
}

// run starts a node and waits until it serves or ends; ready tells which.
func run(t *testing.T, program, dir string) (n *node, ready bool) {
	t.Helper()
	n = launch(t, program, dir)
	return n, n.WaitAnnounced()
}

// start is run for a node that must get ready.
func start(t *testing.T, program, dir string) *node {
	t.Helper()
	n, ready := run(t, program, dir)
	if !ready {
		t.Fatalf("the node ended with code %d", n.Wait())
	}
	return n
}

// killStart kills a node at a random moment of its start.
func killStart(t *testing.T, random *rand.Rand, program, dir string) {
	t.Helper()
	const usualStartMs = 100
	n := launch(t, program, dir)
	time.Sleep(time.Duration(random.IntN(usualStartMs)) * time.Millisecond) // nothing the node says may choose the moment
	n.Kill()
}

// lastLine is the end of a log that tells why a node ended.
func lastLine(log string) string {
	lines := strings.Split(strings.TrimSpace(log), "\n")
	for i := len(lines) - 1; i > 0; i-- {
		if strings.HasPrefix(lines[i], "runnel dev:") {
			return lines[i]
		}
	}
	return lines[len(lines)-1]
}
