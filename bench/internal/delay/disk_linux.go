package delay

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// start runs the command under a seccomp filter that reports its syncs to this process, and holds each until
// it is answered. Unlike with ptrace, other system calls and signals do not stop the program.
func (d *Disk) start(cmd *exec.Cmd) error {
	started := make(chan error)
	var launch func()
	launch = func() {
		// A child inherits the filter from the thread that starts it. A filter cannot be removed, so the thread
		// stays locked, and the runtime ends it with this goroutine.
		runtime.LockOSThread()
		if unix.Gettid() == os.Getpid() { // The main thread would never end, so it is kept busy while another is used.
			defer runtime.UnlockOSThread()
			done := make(chan struct{})
			d.running.Go(func() { defer close(done); launch() })
			<-done
			return
		}
		listener, err := filterThread()
		if err != nil {
			started <- fmt.Errorf("install a seccomp filter, which needs Linux 5.19: %w", err)
			return
		}
		d.running.Go(func() { d.supervise(listener) })
		started <- cmd.Start()
	}
	d.running.Go(launch)
	return <-started
}

// filterThread installs the filter in the calling thread, and returns the file that receives its notifications.
func filterThread() (*os.File, error) {
	const jumpIfEqual = unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // the number of the system call
		{Code: jumpIfEqual, K: unix.SYS_FSYNC, Jt: 2},
		{Code: jumpIfEqual, K: unix.SYS_FDATASYNC, Jt: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_USER_NOTIF},
	}
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return nil, err
	}
	// Without WAIT_KILLABLE_RECV, each signal of the Go runtime or a profiler would restart the delay.
	const flags = unix.SECCOMP_FILTER_FLAG_NEW_LISTENER | unix.SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	fd, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, flags, uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		return nil, errno
	}
	if err := unix.SetNonblock(int(fd), true); err != nil { // lets the runtime's poller wait for it
		return nil, errors.Join(err, unix.Close(int(fd)))
	}
	return os.NewFile(fd, "seccomp"), nil
}

// notification and response are struct seccomp_notif and struct seccomp_notif_resp.
type (
	notification struct {
		id uint64
		_  [72]byte
	}
	response struct {
		id    uint64
		_     [12]byte
		flags uint32
	}
)

// supervise lets each sync continue after the delay, until no process has the filter.
func (d *Disk) supervise(listener *os.File) {
	defer func() { _ = listener.Close() }()
	conn, err := listener.SyscallConn()
	if err != nil {
		return
	}
	queue := make(chan held[uint64], queueLength)
	d.running.Go(func() {
		defer close(queue)
		_ = conn.Read(func(fd uintptr) (done bool) { return receive(fd, queue) })
	})
	release(queue, d.Delay, &d.meter, func(id uint64) {
		r := response{id: id, flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}
		_ = conn.Control(func(fd uintptr) {
			// Any other error means that the process was killed meanwhile.
			for ioctl(fd, unix.SECCOMP_IOCTL_NOTIF_SEND, unsafe.Pointer(&r)) == unix.EINTR {
			}
		})
	})
}

// receive queues the pending notifications, and reports whether the last process has ended.
func receive(fd uintptr, queue chan<- held[uint64]) (done bool) {
	for {
		// The ioctl blocks even on a non-blocking file. POLLERR means that a signal interrupted the poll.
		state := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}
		if _, err := unix.Poll(state, 0); err == unix.EINTR || state[0].Revents&unix.POLLERR != 0 {
			continue
		}
		if state[0].Revents&unix.POLLIN == 0 {
			return state[0].Revents&unix.POLLHUP != 0
		}
		var n notification
		if ioctl(fd, unix.SECCOMP_IOCTL_NOTIF_RECV, unsafe.Pointer(&n)) == 0 { // An interrupted sync is reported again.
			queue <- held[uint64]{n.id, time.Now()}
		}
	}
}

func ioctl(fd, request uintptr, argument unsafe.Pointer) unix.Errno {
	_, _, errno := unix.Syscall(unix.SYS_IOCTL, fd, request, uintptr(argument))
	return errno
}
