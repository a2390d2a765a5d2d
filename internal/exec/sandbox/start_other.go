//go:build !linux

package sandbox

import (
	"errors"
	"net"
	"os/exec"
	"syscall"
	"time"
)

// RestrictsFiles reports whether the kernel enforces the paths of a Policy.
func RestrictsFiles() bool { return false }

// RestrictsPorts reports whether the kernel enforces Policy.DeniedPorts.
func RestrictsPorts() bool { return false }

// EnableViews does nothing on this system.
func EnableViews() {}

// CheckViews returns the reason why this process cannot give its children a View.
func CheckViews() error { return errors.New("only Linux has mount namespaces") }

// ViewProblem returns nil, because no setting of this system could provide a View.
func ViewProblem() error { return nil }

// start adds a shell to the child's process group. The shell
// kills the group when its input, which only this process holds open, ends.
func (p *Process) start(Policy) error {
	if err := p.cmd.Start(); err != nil {
		return err
	}
	watchdog := exec.Command("/bin/sh", "-c", "read line; kill -9 0")
	watchdog.Env = []string{}
	watchdog.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pgid: p.cmd.Process.Pid}
	input, err := watchdog.StdinPipe()
	if err != nil {
		return err
	}
	p.release = func() {
		_ = input.Close()
		_ = watchdog.Wait()
	}
	return watchdog.Start()
}

// watch does nothing, because this system has no control groups.
func (*Process) watch(Policy) {}

// Usage returns the resident memory and the CPU time of the process, if they are known.
func (*Process) Usage() (residentBytes int64, cpu time.Duration, ok bool) { return 0, 0, false }

// AwaitExit returns when the process has ended. The caller must still call Stop.
func (p *Process) AwaitExit() { _ = p.wait() } // the watchdog keeps the group's ID in use

// Suspend does nothing on this system, because it would also suspend the watchdog.
func (*Process) Suspend(bool) {}

// Measure returns zeros on this system.
func Measure(processes []*Process) []GroupUsage { return make([]GroupUsage, len(processes)) }

// Dialed returns true, because this system does not reveal the owner of a connection.
func (*Process) Dialed(net.Conn) bool { return true }

func lowerIOPriority(int) {}
