package delay

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"time"
)

// A helper gets its delay in one variable. If it is a proxy, it gets its server in another. Its listener, for
// connections or for syncs, is its first extra file. It answers each byte of its input with its total, and exits
// when that input ends, so it cannot outlive its parent.
const (
	delayVariable  = "BENCH_HELPER_DELAY"
	serverVariable = "BENCH_HELPER_SERVER"
	listenerFD     = 3
)

// RunIfHelper returns at once, unless this package has started the process as a helper.
func RunIfHelper() {
	delay, err := time.ParseDuration(os.Getenv(delayVariable))
	if err != nil {
		return
	}
	var m meter
	go func() {
		var err error
		if server := os.Getenv(serverVariable); server != "" {
			err = delayConnections(listenerFD, server, delay, &m)
		} else {
			err = delaySyncs(listenerFD, delay, &m)
		}
		if err != nil {
			fmt.Fprintln(os.Stderr, "delay helper:", err)
			os.Exit(1)
		}
	}()
	for request := make([]byte, 1); ; {
		if _, err := os.Stdin.Read(request); err != nil {
			os.Exit(0)
		}
		total := m.read()
		fmt.Println(total.Count, int64(total.Sum))
	}
}

type helper struct {
	cmd       *exec.Cmd
	requests  io.WriteCloser
	responses io.Reader
}

// helpers are those of a Network or a Disk. They are not safe for concurrent use.
type helpers struct{ all []helper }

// start hands a listener over to a new helper.
func (h *helpers) start(listener *os.File, delay time.Duration, server string) error {
	defer func() { _ = listener.Close() }()
	program, err := os.Executable()
	if err != nil {
		return err
	}
	cmd := exec.Command(program)
	// With more threads, the runtime would spend CPU time on looking for work.
	cmd.Env = append(os.Environ(), delayVariable+"="+delay.String(), serverVariable+"="+server, "GOMAXPROCS=1")
	cmd.ExtraFiles, cmd.Stderr = []*os.File{listener}, os.Stderr
	requests, errIn := cmd.StdinPipe()
	responses, errOut := cmd.StdoutPipe()
	if err := errors.Join(errIn, errOut); err != nil {
		return err
	}
	if err := startUrgent(cmd); err != nil {
		return fmt.Errorf("start a delay helper: %w", err)
	}
	h.all = append(h.all, helper{cmd, requests, responses})
	return nil
}

// Total returns the delays so far.
func (h *helpers) Total() (all Total, err error) {
	for _, one := range h.all {
		var t Total
		if _, err = one.requests.Write([]byte{'\n'}); err == nil {
			_, err = fmt.Fscanln(one.responses, &t.Count, &t.Sum)
		}
		if err != nil {
			return all, fmt.Errorf("ask a delay helper: %w", err)
		}
		all = Total{all.Count + t.Count, all.Sum + t.Sum}
	}
	return all, nil
}

// Close ends the helpers. Connections through them break, and syncs that they would have delayed fail.
func (h *helpers) Close() {
	for _, one := range h.all {
		_ = one.requests.Close()
		_ = one.cmd.Wait() // A helper prints its own errors.
	}
	h.all = nil
}
