package client_test

import (
	"bufio"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/clienttest"
)

// exampleProgram builds a program of the folder examples, and returns a command that runs it on the stream "clicks".
func exampleProgram(t *testing.T, n *clienttest.Node, program string, args ...string) *exec.Cmd {
	binary := filepath.Join(t.TempDir(), program)
	if out, err := exec.Command("go", "build", "-buildvcs=false", "-ldflags=-s", "-o", binary, "../../examples/"+program).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	cmd := exec.CommandContext(limited(t), binary, append([]string{n.Addr(), "clicks"}, args...)...)
	cmd.Stderr = t.Output()
	return cmd
}

// firstLineOf runs an example program on one record, and interrupts it when it has printed a line.
func firstLineOf(t *testing.T, program string, args ...string) string {
	n := clienttest.Start(t)
	n.Create("clicks", 1)
	_, err := n.Client().Put(t.Context(), "clicks", client.Record{PartitionKey: "k", Data: []byte("v")})
	must(t, err)
	cmd := exampleProgram(t, n, program, args...)
	out, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	line, err := bufio.NewReader(out).ReadString('\n')
	must(t, errors.Join(err, cmd.Process.Signal(os.Interrupt), cmd.Wait()))
	return line
}

func TestProduce(t *testing.T) {
	n := clienttest.Start(t)
	n.Create("clicks", 2)
	cmd := exampleProgram(t, n, "produce")
	cmd.Stdin = strings.NewReader(strings.Repeat("click\n", 1200))
	if out, err := cmd.Output(); string(out) != "1200 records are stored\n" || err != nil {
		t.Errorf("printed %q: %v", out, err)
	}
}

func TestConsume(t *testing.T) {
	if line := firstLineOf(t, "consume", "printers"); line != "shardId-000000000000 k v\n" {
		t.Errorf("printed %q", line)
	}
}

func TestSubscribe(t *testing.T) {
	if line := firstLineOf(t, "subscribe"); line != "k v\n" {
		t.Errorf("printed %q", line)
	}
}
