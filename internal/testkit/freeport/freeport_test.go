package freeport

import (
	"bufio"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"
)

const ask = "RUNNEL_FREEPORT_ASK"

// Processes that ask at the same time, and begin at the same port, get different ones, even
// though nobody listens on any of them.
func TestProcessesGetDifferentPorts(t *testing.T) {
	if os.Getenv(ask) != "" {
		next = 0
		addrs, err := Addrs(20)
		if err != nil {
			t.Fatal(err)
		}
		fmt.Println("PORTS " + strings.Join(addrs, " "))
		_, _ = os.Stdin.Read(make([]byte, 1)) // until the other has its ports, too
		return
	}
	owner := map[string]int{}
	for i := range 3 {
		other := exec.Command(os.Args[0], "-test.run", "^"+t.Name()+"$")
		other.Env = append(os.Environ(), ask+"=1")
		in, err := other.StdinPipe()
		if err != nil {
			t.Fatal(err)
		}
		out, err := other.StdoutPipe()
		if err != nil {
			t.Fatal(err)
		}
		if err := other.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			_ = in.Close()
			_ = other.Wait()
		})
		line, err := bufio.NewReader(out).ReadString('\n')
		addrs := strings.Fields(line)
		if err != nil || len(addrs) != 21 {
			t.Fatalf("%q, %v", line, err)
		}
		for _, addr := range addrs[1:] {
			if before, twice := owner[addr]; twice {
				t.Errorf("processes %d and %d both have %s", before, i, addr)
			}
			owner[addr] = i
		}
	}
}

// An address can be listened on more than once by whom it was given to.
func TestListenAgain(t *testing.T) {
	addr, err := Addr()
	if err != nil {
		t.Fatal(err)
	}
	for range 2 {
		l, err := net.Listen("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
	}
	if other, err := Addr(); err != nil || other == addr {
		t.Errorf("then %s, %v", other, err)
	}
}
