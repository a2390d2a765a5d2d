package sandbox

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// AwaitExit returns when the process has ended. The caller must still call Stop.
func (p *Process) AwaitExit() {
	var info unix.Siginfo
	for unix.Waitid(unix.P_PID, p.cmd.Process.Pid, &info, unix.WEXITED|unix.WNOWAIT, nil) == unix.EINTR {
	}
}

// reapOrphans waits for the killed descendants, which the first process of a container inherits.
func (p *Process) reapOrphans() {
	for unix.Getpid() == 1 && p.cmd.Process != nil {
		if _, err := unix.Wait4(-p.cmd.Process.Pid, nil, 0, nil); err != nil && err != unix.EINTR {
			return
		}
	}
}

// Suspend suspends or resumes the process group.
func (p *Process) Suspend(suspend bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.stopped {
		children.suspend(p.cmd.Process.Pid, suspend)
	}
}

// groups returns the processes of the machine by process group.
func groups() map[int][]procfs.Proc {
	all, _ := procfs.AllProcs()
	members := make(map[int][]procfs.Proc)
	for _, proc := range all {
		if group, err := unix.Getpgid(proc.PID); err == nil {
			members[group] = append(members[group], proc)
		}
	}
	return members
}

// Measure returns the usage of each process's group.
func Measure(processes []*Process) []GroupUsage {
	byGroup := groups()
	usage := make([]GroupUsage, len(processes))
	for i, p := range processes {
		u, members := &usage[i], byGroup[p.cmd.Process.Pid]
		unlinked := make(map[uint64]int64)
		for _, proc := range members {
			stat, err := proc.Stat()
			if err != nil {
				continue // it has just ended
			}
			u.Threads += stat.NumThreads
			u.CPU += time.Duration(stat.CPUTime() * float64(time.Second))
			u.MemoryBytes += memoryBytes(proc, len(members) > 1)
			addUnlinkedFiles(unlinked, proc)
		}
		for _, size := range unlinked {
			u.UnlinkedBytes += size
		}
	}
	return usage
}

func memoryBytes(proc procfs.Proc, shared bool) int64 {
	status, _ := proc.NewStatus()
	resident := status.RssAnon + status.RssShmem
	if shared { // count the pages that forked processes share only once
		if maps, err := proc.ProcSMapsRollup(); err == nil {
			resident = min(resident, maps.Pss)
		}
	}
	return int64(resident + status.VmSwap)
}

func addUnlinkedFiles(sizeByInode map[uint64]int64, proc procfs.Proc) {
	for _, path := range deletedFiles(proc) {
		var stat unix.Stat_t
		if unix.Stat(path, &stat) == nil && stat.Nlink == 0 {
			sizeByInode[stat.Ino] = stat.Blocks * 512
		}
	}
}

// Dialed reports whether a member of the process group holds the other end of conn, which must be
// an accepted TCP connection on an IPv4 loopback address.
func (p *Process) Dialed(conn net.Conn) bool {
	inode := peerInode(conn)
	holds := func(proc procfs.Proc) bool {
		targets, _ := proc.FileDescriptorTargets()
		return slices.Contains(targets, "socket:["+strconv.FormatUint(inode, 10)+"]")
	}
	leader, err := procfs.NewProc(p.cmd.Process.Pid)
	return inode != 0 && err == nil && (holds(leader) || slices.ContainsFunc(groups()[leader.PID], holds))
}

// peerInode returns the inode of the socket at the other end of conn, or 0.
func peerInode(conn net.Conn) uint64 {
	format := func(addr net.Addr) string {
		tcp := addr.(*net.TCPAddr)
		return fmt.Sprintf("%08X:%04X ", binary.NativeEndian.Uint32(tcp.IP.To4()), tcp.Port)
	}
	from, to := format(conn.RemoteAddr()), format(conn.LocalAddr())
	mapped := fmt.Sprintf("%024X", binary.NativeEndian.Uint32([]byte{0, 0, 0xff, 0xff}))
	for range 3 { // a listing can skip a socket while others close
		if inode := findSocket("/proc/self/net/tcp", from+to); inode != 0 {
			return inode
		}
		if inode := findSocket("/proc/self/net/tcp6", mapped+from+mapped+to); inode != 0 {
			return inode
		}
	}
	return 0
}

// findSocket does not use procfs, which would parse and keep every socket of a busy machine.
func findSocket(table, addresses string) uint64 {
	file, err := os.Open(table)
	if err != nil {
		return 0
	}
	defer file.Close()
	const inodeColumn = 9
	for lines, wanted := bufio.NewScanner(file), []byte(addresses); lines.Scan(); {
		if !bytes.Contains(lines.Bytes(), wanted) {
			continue
		}
		if columns := strings.Fields(lines.Text()); len(columns) > inodeColumn {
			inode, _ := strconv.ParseUint(columns[inodeColumn], 10, 64)
			return inode
		}
	}
	return 0
}
