package delay

import (
	"fmt"
	"os"
	"os/exec"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// startFiltered starts a command under a seccomp filter that holds each of its syncs until the holder of the
// returned file answers. Unlike with ptrace, other system calls and signals do not stop the program.
func startFiltered(cmd *exec.Cmd) (listener *os.File, err error) {
	onSpareThread(func() {
		if listener, err = filterThread(); err != nil {
			err = fmt.Errorf("install a seccomp filter, which needs Linux 5.19: %w", err)
		} else if err = cmd.Start(); err != nil {
			_ = listener.Close()
		}
	})
	return listener, err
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

// delaySyncs lets each sync continue after the delay, until no process has the filter.
func delaySyncs(fd uintptr, delay time.Duration, m *meter) error {
	if err := unix.SetNonblock(int(fd), true); err != nil { // lets the runtime's poller wait for it
		return err
	}
	listener := os.NewFile(fd, "seccomp")
	defer func() { _ = listener.Close() }()
	conn, err := listener.SyscallConn()
	if err != nil {
		return err
	}
	queue := make(chan held[uint64], queueLength)
	go func() {
		defer close(queue)
		err = conn.Read(func(uintptr) (done bool) { return receive(fd, queue) })
	}()
	release(queue, delay, m, func(id uint64) {
		r := response{id: id, flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}
		// Any other error means that the process was killed meanwhile.
		for ioctl(fd, unix.SECCOMP_IOCTL_NOTIF_SEND, unsafe.Pointer(&r)) == unix.EINTR {
		}
	})
	return err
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
