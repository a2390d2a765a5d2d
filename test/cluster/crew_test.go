//go:build faults

package cluster

import (
	"bufio"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
)

// crew is a consumer group: processes that come and go, and what they have done.
type crew struct {
	t       *testing.T
	name    string
	addrs   string
	members []*hand
	hired   int
	random  *rand.Rand

	file    *os.File
	lines   *bufio.Reader
	part    string
	last    map[string]int    // by key: every number up to it was handled
	by      map[string]string // who handled a record, by shard and position
	suspect map[string]bool   // members whose records may come again: they died, or were taken for dead
	again   int
	repeats []repeat // by members who seemed to be in good order
}

// repeat is a record that was handled a second time.
type repeat struct{ record, first, second string }

// hand is a member's process.
type hand struct {
	name   string
	cmd    *exec.Cmd
	frozen bool
}

func (c *cluster) crew(name string, members int) *crew {
	c.t.Helper()
	file, err := os.Create(filepath.Join(c.t.TempDir(), name))
	if err != nil {
		c.t.Fatal(err)
	}
	w := &crew{
		t: c.t, random: c.random, name: name, addrs: strings.Join([]string{addr(1, grpcPort), addr(2, grpcPort), addr(3, grpcPort)}, ","),
		file: file, lines: bufio.NewReader(file), last: map[string]int{}, by: map[string]string{}, suspect: map[string]bool{},
	}
	c.t.Cleanup(func() {
		for _, m := range w.members {
			_ = m.cmd.Process.Kill()
			_ = m.cmd.Wait()
		}
		_ = file.Close()
	})
	for range members {
		w.hire()
	}
	return w
}

// hire starts another member.
func (w *crew) hire() {
	w.t.Helper()
	w.hired++
	m := &hand{name: fmt.Sprintf("%s-%d", w.name, w.hired)}
	m.cmd = again(envMember + "=" + strings.Join([]string{m.name, w.addrs, w.name, w.file.Name()}, " "))
	m.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := m.cmd.Start(); err != nil {
		w.t.Fatal(err)
	}
	w.members = append(w.members, m)
}

// pick takes a member out of the list.
func (w *crew) pick() *hand {
	i := w.random.IntN(len(w.members))
	m := w.members[i]
	w.members = append(w.members[:i], w.members[i+1:]...)
	return m
}

// retire ends a member in good order. A frozen one wakes first: it is a zombie.
func (w *crew) retire() {
	w.t.Helper()
	m := w.pick()
	if m.frozen {
		w.signal(m, syscall.SIGCONT)
	}
	w.signal(m, syscall.SIGTERM)
	err := m.cmd.Wait()
	status, _ := m.cmd.ProcessState.Sys().(syscall.WaitStatus)
	if err != nil && status.Signal() != syscall.SIGTERM { // which ends one that has not begun to listen, nor to consume
		w.t.Fatalf("member %s: %v", m.name, err)
	}
}

// kill ends a member at once.
func (w *crew) kill() {
	w.t.Helper()
	m := w.pick()
	w.suspect[m.name] = true
	w.signal(m, syscall.SIGKILL)
	_ = m.cmd.Wait() // it was killed
}

// freeze stops a member for longer than its session, or wakes the one that is stopped.
func (w *crew) freeze() {
	w.t.Helper()
	for _, m := range w.members {
		if m.frozen {
			m.frozen = false
			w.signal(m, syscall.SIGCONT)
			return
		}
	}
	m := w.members[w.random.IntN(len(w.members))]
	m.frozen, w.suspect[m.name] = true, true
	w.signal(m, syscall.SIGSTOP)
}

func (w *crew) signal(m *hand, s syscall.Signal) {
	w.t.Helper()
	if err := m.cmd.Process.Signal(s); err != nil {
		w.t.Fatalf("signal %v to member %s: %v", s, m.name, err)
	}
}

// reached reads what the members have done since, and tells whether all records up to
// the given ones are handled.
func (w *crew) reached(want map[string]int) bool {
	w.t.Helper()
	for {
		text, err := w.lines.ReadString('\n')
		w.part += text
		if err == io.EOF {
			break
		}
		if err != nil {
			w.t.Fatal(err)
		}
		w.check(strings.Fields(w.part))
		w.part = ""
	}
	for key, n := range want {
		if w.last[key] < n {
			return false
		}
	}
	return true
}

// judge is called when all members have ended: one that was taken for dead may have heard of
// it after others had begun with its records.
func (w *crew) judge() {
	w.t.Helper()
	w.reached(nil)
	for _, r := range w.repeats {
		if !w.suspect[r.first] && !w.suspect[r.second] {
			w.t.Errorf("group %s: %s handled record %s, which %s had handled in good order", w.name, r.second, r.record, r.first)
		}
	}
}

// check holds a line against the promises: no record is handled before all that are
// before it in its key, and none again unless who handled it was taken for dead.
func (w *crew) check(f []string) {
	w.t.Helper()
	if len(f) == 3 {
		w.suspect[f[0]] = true
		return
	}
	member, record, key := f[0], f[1]+" "+f[2], f[3]
	n, err := strconv.Atoi(f[4])
	if err != nil {
		w.t.Fatal(err)
	}
	if n > w.last[key]+1 {
		w.t.Errorf("group %s: record %d of %s was handled after %d", w.name, n, key, w.last[key])
	}
	w.last[key] = max(w.last[key], n)
	if before, handled := w.by[record]; handled {
		w.again++
		if !w.suspect[before] && !w.suspect[member] {
			w.repeats = append(w.repeats, repeat{record, before, member})
		}
	}
	w.by[record] = member
}
