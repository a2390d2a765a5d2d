package sandbox

import (
	"runtime"
	"slices"
	"unsafe"

	"golang.org/x/sys/unix"
)

// A rule gives the action for a system call if all its conditions hold. The first matching rule
// decides, and a call that matches none is allowed.
type rule struct {
	call, action uint32
	when         []condition
}

// A condition holds if the masked word at an offset of struct seccomp_data has a value.
type condition struct{ offset, mask, value uint32 }

const (
	allowed     = unix.SECCOMP_RET_ALLOW
	ignored     = unix.SECCOMP_RET_ERRNO // the call returns 0 and does nothing
	denied      = unix.SECCOMP_RET_ERRNO | uint32(unix.EPERM)
	unsupported = unix.SECCOMP_RET_ERRNO | uint32(unix.EOPNOTSUPP)
	unknown     = unix.SECCOMP_RET_ERRNO | uint32(unix.ENOSYS)
)

func argBits(index, mask, value uint32) condition { return condition{16 + 8*index, mask, value} }
func arg(index, value uint32) condition           { return argBits(index, ^uint32(0), value) }
func argUpperHalf(index, value uint32) condition  { return condition{20 + 8*index, ^uint32(0), value} }

func always(action uint32, calls ...uint32) (rules []rule) {
	for _, call := range calls {
		rules = append(rules, rule{call: call, action: action})
	}
	return rules
}

func when(action, call uint32, conditions ...condition) []rule {
	return []rule{{call, action, conditions}}
}

// commonRules deny the memory and descriptors of other processes, new namespaces and mounts, and
// io_uring, which bypasses the filter.
func commonRules() []rule {
	return slices.Concat(
		always(denied, unix.SYS_IO_URING_SETUP, unix.SYS_PTRACE, unix.SYS_PROCESS_VM_READV, unix.SYS_PROCESS_VM_WRITEV, unix.SYS_PIDFD_GETFD),
		when(allowed, unix.SYS_CLONE, argBits(0, unix.CLONE_NEWUSER|unix.CLONE_PARENT, 0)),
		always(unknown, unix.SYS_CLONE3), // a filter cannot read its flags; libc falls back to clone
		always(denied, unix.SYS_CLONE, unix.SYS_UNSHARE, unix.SYS_SETNS, unix.SYS_MOUNT, unix.SYS_MOUNT_SETATTR),
	)
}

func offlineRules() []rule {
	return append(commonRules(), always(denied, unix.SYS_SOCKET, unix.SYS_SOCKETPAIR)...)
}

const load = unix.BPF_LD | unix.BPF_W | unix.BPF_ABS

// compile returns instructions that return the rule's action, or continue after their end.
func (r rule) compile() []unix.SockFilter {
	code := []unix.SockFilter{{Code: unix.BPF_RET, K: r.action}}
	for _, c := range slices.Concat(r.when, []condition{{0, ^uint32(0), r.call}}) {
		code = append([]unix.SockFilter{
			{Code: load, K: c.offset},
			{Code: unix.BPF_ALU | unix.BPF_AND, K: c.mask},
			{Code: unix.BPF_JMP | unix.BPF_JEQ, K: c.value, Jf: uint8(len(code))},
		}, code...)
	}
	return code
}

// restrictSystemCalls applies rules to the calling thread, if the kernel has seccomp filters.
func restrictSystemCalls(rules []rule) error {
	arch, ok := map[string]uint32{"amd64": unix.AUDIT_ARCH_X86_64, "arm64": unix.AUDIT_ARCH_AARCH64}[runtime.GOARCH]
	if !ok {
		return nil
	}
	const (
		numberOffset, archOffset = 0, 4 // in struct seccomp_data
		firstX32Call             = 0x40000000
	)
	deny := unix.SockFilter{Code: unix.BPF_RET, K: denied}
	// Other ABIs number their calls differently, so all their calls are denied.
	filter := []unix.SockFilter{
		{Code: load, K: archOffset},
		{Code: unix.BPF_JMP | unix.BPF_JEQ, K: arch, Jt: 1},
		deny,
		{Code: load, K: numberOffset},
		{Code: unix.BPF_JMP | unix.BPF_JGE, K: firstX32Call, Jf: 1},
		deny,
	}
	for _, r := range rules {
		filter = append(filter, r.compile()...)
	}
	filter = append(filter, unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW})
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	_, _, errno := unix.Syscall(unix.SYS_PRCTL, unix.PR_SET_SECCOMP, unix.SECCOMP_MODE_FILTER, uintptr(unsafe.Pointer(&program)))
	if errno != 0 && errno != unix.EINVAL {
		return errno
	}
	return nil
}
