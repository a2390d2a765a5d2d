package sandbox

import (
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"
)

// applicationRules returns the filter for Policy.Application. It covers what Landlock does not.
func applicationRules(attr *syscall.SysProcAttr, landlock, parentPID int, inView bool) []rule {
	return slices.Concat(commonRules(), ipRules(), socketRules(), metadataRules(landlock, inView), processRules(), signalRules(landlock, parentPID), groupRules(attr),
		// Key rings and IPC objects are shared by all processes of a user, and outlive them.
		always(denied, unix.SYS_KEYCTL, unix.SYS_ADD_KEY, unix.SYS_REQUEST_KEY, unix.SYS_MQ_OPEN, unix.SYS_MQ_UNLINK,
			unix.SYS_SHMGET, unix.SYS_SHMAT, unix.SYS_SHMCTL, unix.SYS_SEMGET, unix.SYS_SEMCTL,
			unix.SYS_MSGGET, unix.SYS_MSGSND, unix.SYS_MSGRCV, unix.SYS_MSGCTL),
		always(denied, unix.SYS_BPF, unix.SYS_PERF_EVENT_OPEN, unix.SYS_USERFAULTFD),
		always(unsupported, unix.SYS_FALLOCATE), // it could fill the disk in one call
	)
}

// typeMask removes the flags from the type of a socket.
const typeMask = 0xf

// ipRules allow datagrams and plain TCP. Multipath TCP, SMC and Fast Open can reach a TCP port without
// Landlock's check, so they fail as on a kernel that lacks them.
func ipRules() (rules []rule) {
	for _, family := range []condition{arg(0, unix.AF_INET), arg(0, unix.AF_INET6)} {
		stream := argBits(1, typeMask, unix.SOCK_STREAM)
		rules = slices.Concat(rules,
			when(allowed, unix.SYS_SOCKET, family, argBits(1, typeMask, unix.SOCK_DGRAM)),
			when(allowed, unix.SYS_SOCKET, family, stream, arg(2, 0)),
			when(allowed, unix.SYS_SOCKET, family, stream, arg(2, unix.IPPROTO_TCP)),
			when(unix.SECCOMP_RET_ERRNO|uint32(unix.EPROTONOSUPPORT), unix.SYS_SOCKET, family),
		)
	}
	fastOpen := func(index uint32) condition { return argBits(index, unix.MSG_FASTOPEN, unix.MSG_FASTOPEN) }
	return slices.Concat(rules,
		when(unsupported, unix.SYS_SENDTO, fastOpen(3)),
		when(unsupported, unix.SYS_SENDMSG, fastOpen(2)),
		when(unsupported, unix.SYS_SENDMMSG, fastOpen(3)),
		when(unsupported, unix.SYS_SETSOCKOPT, arg(1, unix.IPPROTO_TCP), arg(2, unix.TCP_ULP)), // can switch to SMC
	)
}

// socketRules follow ipRules. They deny Unix sockets, because servers such as Docker and D-Bus trust the user ID of a client.
func socketRules() []rule {
	return slices.Concat(
		when(allowed, unix.SYS_SOCKET, arg(0, unix.AF_NETLINK), arg(2, unix.NETLINK_ROUTE)), // lists interfaces
		// Unlike a pair of datagram sockets, these cannot send to another address.
		when(allowed, unix.SYS_SOCKETPAIR, argBits(1, typeMask, unix.SOCK_STREAM)),
		when(allowed, unix.SYS_SOCKETPAIR, argBits(1, typeMask, unix.SOCK_SEQPACKET)),
		always(unix.SECCOMP_RET_ERRNO|uint32(unix.EAFNOSUPPORT), unix.SYS_SOCKET, unix.SYS_SOCKETPAIR),
	)
}

// metadataRules protect the modes, owners and times of files, which Landlock lets the owner change
// anywhere. The calls report success, because most code that copies or extracts a file makes them.
// In a View, read-only mounts protect modes and times instead.
func metadataRules(landlock int, inView bool) []rule {
	const chmod, chown, lchown, utime, utimes, futimesat = 90, 92, 94, 132, 235, 261 // only on amd64
	rules := slices.Concat(
		always(ignored, unix.SYS_FCHOWN, unix.SYS_FCHOWNAT),
		always(unsupported, unix.SYS_SETXATTR, unix.SYS_LSETXATTR, unix.SYS_FSETXATTR, unix.SYS_SETXATTRAT,
			unix.SYS_REMOVEXATTR, unix.SYS_LREMOVEXATTR, unix.SYS_FREMOVEXATTR, unix.SYS_REMOVEXATTRAT),
	)
	if runtime.GOARCH == "amd64" {
		rules = append(rules, always(ignored, chown, lchown)...)
	}
	if !inView {
		rules = slices.Concat(rules,
			always(ignored, unix.SYS_FCHMOD, unix.SYS_FCHMODAT, unix.SYS_FCHMODAT2),
			when(ignored, unix.SYS_UTIMENSAT, arg(1, 0), argUpperHalf(1, 0)),
			// Python's Path.touch creates a file only if setting the current time by path fails.
			when(denied, unix.SYS_UTIMENSAT, arg(2, 0), argUpperHalf(2, 0)),
			always(ignored, unix.SYS_UTIMENSAT),
		)
		if runtime.GOARCH == "amd64" {
			rules = append(rules, always(ignored, chmod, utime, utimes, futimesat)...)
		}
	}
	if landlock < 3 {
		rules = append(rules, always(denied, unix.SYS_TRUNCATE)...)
	}
	return rules
}

// processRules deny changes to the limits and scheduling of other processes.
func processRules() []rule {
	rules := always(denied, unix.SYS_SETPRIORITY, unix.SYS_IOPRIO_SET)
	for _, call := range []uint32{unix.SYS_PRLIMIT64, unix.SYS_SCHED_SETAFFINITY, unix.SYS_SCHED_SETSCHEDULER, unix.SYS_SCHED_SETPARAM, unix.SYS_SCHED_SETATTR} {
		rules = slices.Concat(rules, when(allowed, call, arg(0, 0)), always(denied, call))
	}
	return rules
}

// signalRules protect the parent where Landlock cannot. A filter cannot distinguish the child's
// descendants from the parent's threads, so the child may then signal only with tgkill.
func signalRules(landlock, parentPID int) []rule {
	if landlock >= scopedSignalsVersion {
		return nil
	}
	const fioSetOwn = 0x8901
	return slices.Concat(
		always(denied, unix.SYS_KILL, unix.SYS_TKILL, unix.SYS_RT_SIGQUEUEINFO, unix.SYS_RT_TGSIGQUEUEINFO, unix.SYS_PIDFD_SEND_SIGNAL),
		when(denied, unix.SYS_TGKILL, arg(0, uint32(parentPID))),
		when(denied, unix.SYS_FCNTL, arg(1, unix.F_SETOWN)),
		when(denied, unix.SYS_FCNTL, arg(1, unix.F_SETOWN_EX)),
		when(denied, unix.SYS_IOCTL, arg(1, fioSetOwn)),
		when(denied, unix.SYS_IOCTL, arg(1, unix.SIOCSPGRP)),
	)
}

// groupRules keep all descendants in one process group, so that they are measured and killed together.
//
// The filter is already in force when os/exec creates that group. To allow this one call, attr gets a
// random number in the upper half of the group ID, which the filter sees and the kernel discards.
func groupRules(attr *syscall.SysProcAttr) []rule {
	secret := 1 + rand.Uint32N(math.MaxInt32)
	attr.Pgid = int(uint64(secret) << 32)
	return slices.Concat(
		when(allowed, unix.SYS_SETPGID, argUpperHalf(1, secret)),
		when(denied, unix.SYS_SETPGID, argUpperHalf(1, 0)),
		always(unix.SECCOMP_RET_KILL_PROCESS, unix.SYS_SETPGID), // a wrong guess
		always(denied, unix.SYS_SETSID),
	)
}
